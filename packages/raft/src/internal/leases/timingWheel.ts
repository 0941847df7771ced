/** A timing wheel: keeps items ordered by deadline. Adding, removing and taking an item each cost constant time. */

/** The width of a slot, in milliseconds. An item is taken up to this much after its deadline, and never before it. */
const resolution = 50

export interface Timed {
  /** The item's slot, while it is in the wheel. */
  slot: number | undefined
}

export class TimingWheel<A extends Timed> {
  private readonly slots = new Map<number, Set<A>>()
  /** The first slot that has not been taken. Time starts at 0. */
  private next = 0

  /** Replaces any earlier deadline of the item. */
  add(item: A, deadline: number): void {
    this.remove(item)
    const slot = item.slot = Math.max(this.next, Math.ceil(deadline / resolution))
    const items = this.slots.get(slot)
    if (items === undefined) this.slots.set(slot, new Set([item]))
    else items.add(item)
  }

  remove(item: A): void {
    if (item.slot !== undefined) this.slots.get(item.slot)?.delete(item)
    item.slot = undefined
  }

  /** Removes the due items, and visits them in order. It passes every slot, so time must move in small steps. */
  takeUntil(now: number, visit: (item: A) => void): void {
    while (this.next * resolution <= now) {
      const items = this.slots.get(this.next) ?? []
      this.slots.delete(this.next++)
      for (const item of items) {
        item.slot = undefined
        visit(item)
      }
    }
  }
}
