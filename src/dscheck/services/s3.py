"""Amazon S3: a store whose versions depend on the content, and whose delete always succeeds."""

from typing import Any

from dscheck import Usage, simplification
from dscheck.services.retries import Retrying
from dscheck.services.store import Condition, SpecificStore


class S3(SpecificStore, Retrying):
    """A bucket of Amazon S3, and a client such as boto3. Its reads are current.

    A version is an `ETag`, which comes back if the old content does. A `delete` without a condition returns
    True even if the key is absent. There is no `increment`, and no TTL.

    Attributes:
        max_attempts: How often the client may send a request, by default 3.
    """

    versions = "s3"
    max_attempts: int = 3

    _lacks_increment = "S3"
    _lacks_ttl = "S3 has only lifecycle rules, which count days; write one as an @action that deletes keys"
    _has_no_clock = None  # type: ignore[assignment]

    def delete(self, key: str, *, if_value: Any = Condition.ANY, if_version: Any = Condition.ANY) -> bool:  # type: ignore[override]
        """Delete the key, and return False only if a condition fails."""
        is_deleted = super().delete(key, if_value=if_value, if_version=if_version)
        return bool(is_deleted) or (if_value is Condition.ANY and if_version is Condition.ANY)

    @simplification("no conditional write to {self} fails with 409")
    def _has_no_conflicts(self, usage: Usage) -> bool:
        """A conditional write may fail with 409 during another write."""
        return usage.mentions("if_absent", "if_exists", "if_value", "if_version")

    @simplification("{self} checks each if_version, unlike MinIO of January 2025")
    def _checks_all_versions(self, usage: Usage) -> bool:
        """MinIO of January 2025 ignores `if_version` in a delete, and in a put of an absent key."""
        return usage.mentions("if_version") and usage.mentions("delete")

    @simplification("a delete in {self} uncovers no older version, as one by VersionId would")
    def _keeps_no_versions(self, usage: Usage) -> bool:
        """A bucket with versioning keeps the old versions of an object."""
        return usage.mentions("if_version") and usage.mentions("delete")

    @simplification("your own @remote methods of {self} are atomic, although S3 has no transactions")
    def _has_transactions(self, usage: Usage) -> bool:
        """No request changes two keys atomically."""
        return self._has_own_methods()
