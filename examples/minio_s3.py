"""Distributed MinIO, a drive on each of four nodes. It promises strict read-after-write consistency."""

import hashlib
import os

import boto3
from botocore import config, exceptions

from dscheck.recording import LibrarySystem

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
ONCE = config.Config(retries={"total_max_attempts": 1}, request_checksum_calculation="when_required")


class Minio(LibrarySystem):
    sizes, shares_address = range(4, 7), False
    errors = (exceptions.BotoCoreError, exceptions.ClientError)

    def environment(self, node):
        return {
            "MINIO_UPDATE": "off",
            "MINIO_CALLHOME_ENABLE": "off",
            "MINIO_BROWSER": "off",
            "CI": "on",
            "HOME": "/tmp",
            "_MINIO_SERVER_LOCAL": node.address,
        }  # for loopback addresses

    def command(self, node):
        drives = " ".join(f"http://{peer.address}{peer.folder}" for peer in self.nodes)
        return f"minio server --address {node.address} {drives}"

    def connect(self, node):
        return boto3.client(
            "s3",
            "us-east-1",
            endpoint_url=f"http://{node.address}",
            config=ONCE,
            aws_access_key_id="minioadmin",
            aws_secret_access_key="minioadmin",
        )

    def setup(self, client):
        if not client.list_buckets()["Buckets"]:
            client.create_bucket(Bucket="test")

    def read(self, client, key):
        try:
            return client.get_object(Bucket="test", Key=str(key))["Body"].read()
        except client.exceptions.NoSuchKey:
            return None

    def write(self, client, key, value, **condition):
        client.put_object(Bucket="test", Key=str(key), Body=str(value), **condition)

    def cas(self, client, key, old, new):
        if old is not None and self.read(client, key) is None:
            return False  # this release ignores If-Match for an absent key
        etag = hashlib.md5(str(old).encode()).hexdigest()
        try:
            self.write(client, key, new, **({"IfNoneMatch": "*"} if old is None else {"IfMatch": etag}))
        except exceptions.ClientError as error:
            if error.response["Error"]["Code"] == "PreconditionFailed":
                return False
            raise
        return True
