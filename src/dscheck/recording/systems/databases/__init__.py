"""SQL databases.

In reading order:

    sql                the base classes of all of them
    sql_nodes          extends these for servers that are reached by a URL
    schema             creates and drops the run's schema on a user's server
    statements         translates placeholders, and refuses statements that leave that schema
    inventory          decides whether a missing row or table is lost data
    sqlite, duckdb     the embedded systems
    postgres, postgres_replica, mariadb   the servers
    simulated_psycopg  connects to PostgreSQL under `record --simulate`
"""
