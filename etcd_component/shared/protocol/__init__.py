"""The data that the Pulumi program and the machines exchange: inputs, results and reports."""
