/**
 * A set of places in the log, as a few numbers.
 *
 * A runner says with each question which messages it has taken. After an outage these may be a hundred thousand. Their
 * places are close together, so 32 neighbours share a number, of which each has one bit.
 */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"

const width = 32

export class IndexSet {
  /** By the place of the first neighbour, divided by `width`. */
  private readonly groups = new Map<number, number>()

  static of(places: Iterable<number>): IndexSet {
    const all = new IndexSet()
    for (const place of places) all.add(place)
    return all
  }

  has(place: number): boolean {
    return ((this.groups.get(groupOf(place)) ?? 0) & bitOf(place)) !== 0
  }

  add(place: number): void {
    const group = groupOf(place)
    this.groups.set(group, (this.groups.get(group) ?? 0) | bitOf(place))
  }

  delete(place: number): void {
    const group = groupOf(place)
    const left = (this.groups.get(group) ?? 0) & ~bitOf(place)
    if (left === 0) this.groups.delete(group)
    else this.groups.set(group, left)
  }

  /** Returns each group and its bits in turn. */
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

const groupOf = (place: number): number => Math.floor(place / width)
const bitOf = (place: number): number => 1 << (place % width)

/** Its numbers are not checked one by one. Wrong ones stand for places without a message. */
export const schema = Schema.Any.pipe(Schema.decodeTo(
  Schema.declare((value): value is IndexSet => value instanceof IndexSet),
  SchemaTransformation.transform({ decode: IndexSet.fromNumbers, encode: (places) => places.toNumbers() })
))
