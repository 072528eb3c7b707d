"""Two runs deadlock on their first metric: github.com/mlflow/mlflow/issues/4353."""

import pytest
from mlflow.tracking import MlflowClient

from dscheck.testing import concurrently, database, interleavings

db = database("mariadb")


@pytest.fixture
def client(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return MlflowClient("mysql+pymysql:" + db.url.partition(":")[2])


@interleavings(db)
def test_race(client):
    first, second = (client.create_run("0").info.run_id for _ in range(2))
    concurrently(
        lambda: client.log_metric(first, "rmse", 0.8), lambda: client.log_metric(second, "rmse", 0.9)
    )
