"""How a rate limiter is checked."""

from dscheck.consistency.type_interface.data_type import DataType
from dscheck.specifications.rate_limiter import RateLimiter


class RateLimiterType(DataType):
    specification = RateLimiter
    relaxation = "token_bounds:TokenBounds"
