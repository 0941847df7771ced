/** Visits the entries of a tree in a key range, without an allocation for each. */
import { countBefore, Leaf, leaves, type Node } from "./btree.ts"
import { compare, type Key } from "./keyOrder.ts"

/** `from` is inclusive, and `to` is exclusive. The range is empty if they are inverted. */
export interface Bounds<Bound = Key> {
  readonly from: Bound
  readonly to: Bound
  readonly isBackwards: boolean
}

const beforeFirst = new Leaf<never, never>([], [])

/** It stands at an entry whenever `advance` has returned true, which makes the casts safe. */
export class Walk<K extends Key, V> {
  leaf: Leaf<K, V> = beforeFirst
  at = 0
  private readonly bounds: Bounds<Key | undefined>
  /** Undefined once the range ends in the current leaf. */
  private rest: Iterator<Leaf<K, V>, void> | undefined
  private remaining = 0

  constructor(root: Node<K, V>, bounds: Bounds<Key | undefined>) {
    this.bounds = bounds
    this.rest = leaves(root, bounds.isBackwards ? bounds.to : bounds.from, bounds.isBackwards)
  }

  get key(): K {
    return this.leaf.keys[this.at] as K
  }

  get value(): V {
    return this.leaf.values[this.at] as V
  }

  advance(): boolean {
    while (this.remaining <= 0) {
      const next = this.rest?.next()
      if (next === undefined || next.done === true) return false
      this.enter(next.value)
    }
    this.remaining--
    this.at += this.bounds.isBackwards ? -1 : 1
    return true
  }

  /** One comparison saves two searches in each leaf between the first and the last. Only a root can be empty. */
  private reachesEndOf({ keys }: Leaf<K, V>): boolean {
    const { from, isBackwards, to } = this.bounds
    return isBackwards
      ? from === undefined || compare(keys[0] as K, from) >= 0
      : to === undefined || compare(keys.at(-1) as K, to) < 0
  }

  private enter(leaf: Leaf<K, V>): void {
    const { from, isBackwards, to } = this.bounds
    const isWhole = this.leaf !== beforeFirst && this.reachesEndOf(leaf)
    const start = isWhole || from === undefined ? 0 : countBefore(leaf.keys, from)
    const end = isWhole || to === undefined ? leaf.size : countBefore(leaf.keys, to)
    if (isBackwards ? start > 0 : end < leaf.size) this.rest = undefined
    this.leaf = leaf
    this.at = isBackwards ? end : start - 1
    this.remaining = end - start
  }
}
