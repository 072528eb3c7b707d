"""The section on `@linearizable`: correct classes, and twins in which one lock is removed or narrowed."""
