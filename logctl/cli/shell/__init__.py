"""What all commands share: options, output, previews, confirmations and exit codes."""
