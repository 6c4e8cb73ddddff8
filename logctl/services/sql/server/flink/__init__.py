"""A local Apache Flink with its SQL gateway, in one supervised JVM."""
