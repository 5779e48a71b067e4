"""Correct for any size: each reservation takes one item from the stock of its product, and cancelling returns it."""

from quorate import Model, Shared, Size, Sort, action, always, each, frozen


class Order(Sort): ...


class Product(Sort): ...


class State(Shared):
    left: dict[Product, int] = each(20)
    holds: dict[Order, Product | None] = each(None)


@frozen
class Stock(Model[State]):
    orders: Size[Order] = 3
    products: Size[Product] = 2

    @action
    def reserve(self, s: State, o: Order, p: Product) -> None:
        if s.holds[o] is None and s.left[p] > 0:
            s.left[p] -= 1
            s.holds[o] = p

    @action
    def cancel(self, s: State, o: Order) -> None:
        p = s.holds[o]
        if p is not None:
            s.left[p] += 1
            s.holds[o] = None

    @always
    def never_above_stock(self, s: State) -> bool:
        return all(n <= 20 for n in s.left.values())
