"""The spec, its tables and plans, and the helper's protocol. Needs pydantic."""
