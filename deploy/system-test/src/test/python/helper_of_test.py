"""A module that is not installed anywhere: it must travel."""


def double(x):
    return 2 * x


def adder(n):
    return lambda x: x + n
