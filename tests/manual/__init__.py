"""The manual agrees with the product."""
