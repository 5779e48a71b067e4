"""Symbolic evaluation of the IR at a fixed size: values of finite types are bit-blasted into a Boolean circuit."""
