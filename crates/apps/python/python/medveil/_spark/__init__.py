"""Runs the engine's steps on Spark.

- `driver` turns each step into a job, and `tasks` is what the jobs run.
- `exchange` carries messages from the tasks of one step to those of later ones.
- `connect` does the same through a shared mount, for Spark Connect.
- `tables` loads data frames and released tables into the exchange.
- `store` reads and writes folders on Hadoop file systems, or on that mount.
- `errors` reports failed jobs without quoting data.
"""
