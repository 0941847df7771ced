/**
 * A sparse bitset of message positions.
 *
 * In every query, a runner lists the messages that it has already read. After an outage there may be 100,000 of them.
 * Their positions are close together, so each group of 32 consecutive positions is packed into one number.
 */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"

const width = 32

export class IndexSet {
  /** Bit masks, keyed by the group's first position divided by `width`. */
  private readonly groups = new Map<number, number>()

  static of(positions: Iterable<number>): IndexSet {
    const all = new IndexSet()
    for (const position of positions) all.add(position)
    return all
  }

  has(position: number): boolean {
    return ((this.groups.get(groupOf(position)) ?? 0) & bitOf(position)) !== 0
  }

  add(position: number): void {
    const group = groupOf(position)
    this.groups.set(group, (this.groups.get(group) ?? 0) | bitOf(position))
  }

  delete(position: number): void {
    const group = groupOf(position)
    const left = (this.groups.get(group) ?? 0) & ~bitOf(position)
    if (left === 0) this.groups.delete(group)
    else this.groups.set(group, left)
  }

  /** Returns a flat array of alternating group keys and bit masks. */
  toNumbers(): ReadonlyArray<number> {
    return Array.from(this.groups).flat()
  }

  static fromNumbers(numbers: unknown): IndexSet {
    const all = new IndexSet()
    if (Array.isArray(numbers)) {
      for (let each = 0; each < numbers.length; each += 2) {
        all.groups.set(Number(numbers[each]), Number(numbers[each + 1]))
      }
    }
    return all
  }
}

const groupOf = (position: number): number => Math.floor(position / width)
const bitOf = (position: number): number => 1 << (position % width)

/** Decoding does not validate each number. An invalid number only adds meaningless positions to the set. */
export const schema = Schema.Any.pipe(Schema.decodeTo(
  Schema.declare((value): value is IndexSet => value instanceof IndexSet),
  SchemaTransformation.transform({ decode: IndexSet.fromNumbers, encode: (positions) => positions.toNumbers() })
))
