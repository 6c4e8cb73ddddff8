"""What SQL adds to the suite."""

from logctl.admin.plugins import (
    Plugin,
    QueryField,
    RuledAction,
    ServiceCheck,
    ServiceCommand,
    ServiceKind,
    StateTopic,
    ViewEntry,
)

FLINK = ServiceKind(
    name="flink",
    title="Flink SQL gateway",
    prefix="flink.",
    example_url="http://flink:8083",
    flag_help="Flink SQL gateway. Default: LOGCTL_FLINK_URL, the context's flink.url, or a local gateway.",
    flag_of=("sql", "query"),
    metavar="URL",
)

PLUGIN = Plugin(
    commands=(
        ServiceCommand("flink", "Run Apache Flink with its SQL gateway.", parent="service", shell="logctl.cli.flink"),
        ServiceCommand(
            "sql",
            "Query topics with SQL, and manage continuous queries.",
            "Records and services",
            shell="logctl.cli.sql.sql",
            actions="definition.edit definition.pause definition.resume "
            "definition.submit_job definition.stop_job rows.insert",
        ),
        ServiceCommand(
            "query",
            "List, define, pause and terminate continuous queries.",
            parent="sql",
            catalogue=".sql.admin.catalogue",
        ),
    ),
    views={
        "sql": ViewEntry("sql", (), "Query the records of topics with SQL."),
        "queries": ViewEntry("queries", (), "Continuous SQL queries with state, lag, and late and unreadable records."),
    },
    address=FLINK,
    replaced_topics=".sql.admin.queries.replaced_topics",
    consequences={
        "erasure": ".sql.admin.erased_keys",
        "repeated-records": ".sql.admin.queries.repeated_input",
    },
    resources={
        "definition": ".sql.admin.definitions.actions",
        "stream": ".sql.admin.definitions.plans",
        "table": ".sql.admin.definitions.plans",
        "query": ".sql.admin.definitions.plans",
        "flink-job": ".sql.admin.definitions.plans",
        "rows": ".sql.admin.insert_values",
    },
    ruled_actions=(RuledAction("definition.delete_results", "topic", "emptied_topic", is_deletion=True),),
    check=ServiceCheck(
        "sql",
        "SQL service",
        ".sql.admin.health",
        cause_kinds=("query-stopped", "query-incomplete"),
    ),
    group_advice=".sql.admin.health",
    group_prefix="logctl-sql-",
    topics=(
        StateTopic(
            role="sql definitions",
            text="the streams, tables and continuous queries defined in logctl SQL",
            loss="the stream, table and query definitions are lost, and the SQL service terminates the "
            "continuous queries",
            growth="logctl SQL needs this topic to have exactly one partition, and will no longer read the topic",
        ),
        StateTopic(
            role="sql status",
            text="the states of continuous SQL queries",
            loss="the states and counters of the queries are lost until the SQL service reports them again",
            growth="the SQL service needs this topic to have exactly one partition, and will fail to start",
        ),
        StateTopic(
            role="sql changelog",
            pattern=r"_logctl_changelog_\w+",
            text="the state of a continuous SQL query",
            loss="the query cannot survive a takeover or the loss of its state folder until the SQL service has "
            "written the state again",
            growth="the SQL service uses only the first partition",
        ),
    ),
    query_fields=(
        QueryField(
            "sql",
            "A SQL SELECT over topics. The step's condition reads the result as `rows`.",
            ".sql.admin.playbook_check",
        ),
    ),
    grant_check=".sql.admin.service_rights",
    metrics=".sql.admin.metrics",
)
