"""Running Apache Kafka's Java programs: the JDK, the jars, Maven, and the output of a JVM."""
