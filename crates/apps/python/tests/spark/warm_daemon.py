"""Spark's Python daemon, with the libraries loaded once for all the workers that it forks."""

import gc
import importlib
import sys

if __name__ == "__main__":
    # Spark's own zip archives have no bytecode, unlike the installed packages.
    sys.path[:] = [path for path in sys.path if not path.endswith((".zip", ".jar"))]
    for name in ("pandas", "pyarrow.parquet", "pyspark.worker"):
        importlib.import_module(name)
    # A worker collects garbage after every task, and would scan all these modules.
    gc.freeze()
    importlib.import_module("pyspark.daemon").manager()
