"""Forecasts when volumes fill, or at which usage they level off, from past write rates and retention."""
