"""Plans the steps of another machine again, so that their preview rests on the live cluster alone."""
