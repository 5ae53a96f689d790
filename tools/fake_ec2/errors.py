"""Error responses of the fake region."""


class AwsError(Exception):
    """An error response, with AWS's code, message and HTTP status.

    Attributes:
        code: AWS's name of the error, such as `InvalidInstanceID.NotFound`.
        message: the message for the caller.
        status: HTTP status.
    """

    def __init__(self, code: str, message: str, status: int = 400) -> None:
        super().__init__(f"{code}: {message}")
        self.code = code
        self.message = message
        self.status = status


def reused_token() -> AwsError:
    """Return the error for a client token that was used with different parameters.

    Source: EC2 API reference, "Ensuring idempotency".
    """
    return AwsError(
        "IdempotentParameterMismatch",
        "Parameters on this idempotent request are inconsistent with parameters used in previous"
        " request(s)",
    )


def invalid_value(value: object, parameter: str) -> AwsError:
    """Return the error for an invalid parameter value."""
    return AwsError(
        "InvalidParameterValue", f"Value ({value}) for parameter {parameter} is invalid."
    )
