"""What SQL adds to the suite."""

from logctl.admin.plugins import Plugin, ResourceKind, ServiceCheck, ServiceCommand, ServiceKind, ViewEntry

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
        ServiceCommand("flink", "Run services", shell="logctl.cli.flink"),
        ServiceCommand(
            "sql",
            "SQL",
            shell="logctl.cli.sql.sql",
            actions="definition.edit definition.pause definition.resume "
            "definition.submit_job definition.stop_job rows.insert",
        ),
        ServiceCommand("query", "SQL", catalogue="logctl.services.sql.admin.catalogue"),
    ),
    views={
        "sql": ViewEntry("sql", (), "Query the records of topics with SQL."),
        "queries": ViewEntry("queries", (), "Continuous SQL queries with state, lag, and late and unreadable records."),
    },
    address=FLINK,
    resources=(
        ResourceKind(
            "stream",
            observe="logctl.services.sql.admin.definition_plans:observe_streams",
            shown_by="sql 'SHOW STREAMS'",
        ),
        ResourceKind(
            "table", observe="logctl.services.sql.admin.definition_plans:observe_tables", shown_by="sql 'SHOW TABLES'"
        ),
        ResourceKind(
            "query",
            observe="logctl.services.sql.admin.definition_plans:observe_queries",
            shown_by="query list",
            implies=("acl",),  # the ACLs of the SQL service follow the query
        ),
        ResourceKind(
            "flink-job", observe="logctl.services.sql.admin.definition_plans:observe_jobs", shown_by="query list"
        ),
        ResourceKind("definition", "logctl.services.sql.admin.definition_actions"),
        ResourceKind("rows", "logctl.services.sql.admin.insert_values"),
    ),
    check=ServiceCheck(
        "sql",
        "SQL service",
        "logctl.services.sql.admin.health:query_findings",
        "logctl.services.sql.admin.health:query_causes",
    ),
    amend_group_cause="logctl.services.sql.admin.health:amend_group_cause",
)
