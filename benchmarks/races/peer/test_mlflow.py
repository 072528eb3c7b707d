import frontrun
from mlflow.tracking import MlflowClient
from sqlalchemy import create_engine

from support import URL, check


def test_race(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    url = "mysql+pymysql:" + URL.partition(":")[2]
    client, engine = MlflowClient(url), create_engine(url)
    first, second = (client.create_run("0").info.run_id for _ in range(2))

    def setup():
        engine.execute("DELETE FROM latest_metrics")
        engine.execute("DELETE FROM metrics")

    workers = [
        lambda _: client.log_metric(first, "rmse", 0.8),
        lambda _: client.log_metric(second, "rmse", 0.9),
    ]
    check(
        frontrun.explore(setup, workers, lambda _: engine.scalar("SELECT count(*) FROM latest_metrics") == 2)
    )
