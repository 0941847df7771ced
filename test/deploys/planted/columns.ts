/** The kinds of field in the rows of a generated service, each with an edit and a conversion. */
import { DateTime, Schema } from "effect"

export const Input = Schema.Struct({
  id: Schema.Int,
  n: Schema.Int,
  text: Schema.optionalKey(Schema.String),
  tags: Schema.Array(Schema.String)
})
export type Input = typeof Input.Type

/** The value of a field that a row lacks, as opposed to one that is undefined. */
export const absent = Symbol("absent")

export interface Column {
  readonly name: string
  readonly schema: Schema.Codec<unknown, unknown>
  /** The value that the handlers store. */
  readonly write: (input: Input) => unknown
  /** An edit of `write` that is easy to overlook. It changes the result for some inputs. */
  readonly edited: (input: Input) => unknown
  /** Converts a stored value within its type. */
  readonly convert: (value: unknown) => unknown
}

const column = <A>(
  name: string,
  schema: Schema.Codec<A, unknown>,
  write: (input: Input) => NoInfer<A> | typeof absent,
  edited: (input: Input) => NoInfer<A> | typeof absent,
  convert: (value: NoInfer<A>) => NoInfer<A>
): Column => ({
  name,
  schema,
  write,
  edited,
  convert: (value) => Schema.is(schema)(value) ? convert(value) : value
})

export interface Tree {
  readonly size: number
  readonly children: ReadonlyArray<Tree>
}
const Tree: Schema.Codec<Tree> = Schema.Struct({ size: Schema.Int, children: Schema.Array(Schema.suspend(() => Tree)) })
const treeOf = (sizes: ReadonlyArray<number>, size = 1): Tree => ({
  size,
  children: sizes.map((each, at) => treeOf(sizes.slice(at + 2), each))
})
const doubled = ({ children, size }: Tree): Tree => ({ size: 2 * size, children: children.map(doubled) })

class Money extends Schema.Class<Money>("Money")({ cents: Schema.Int, memo: Schema.optional(Schema.String) }) {}

const Status = Schema.Union([Schema.TaggedStruct("Open", {}), Schema.TaggedStruct("Sold", { fee: Schema.Int })])
const lengths = (tags: ReadonlyArray<string>) => tags.map(({ length }) => length)
const counts = (tags: ReadonlyArray<string>) => Object.fromEntries(tags.map((tag) => [tag, tag.length]))

export const columns = {
  price: column("price", Schema.Int, ({ n }) => n, ({ n }) => Math.min(n, 5), (euros) => 100 * euros),
  weight: column("weight", Schema.Int, ({ n }) => n + 1, ({ n }) => n + 2, (kilos) => 1000 * kilos),
  balance: column("balance", Schema.Finite, ({ n }) => 0 - n % 2, ({ n }) => -(n % 2), (sum) => sum + 0.5),
  optional: column(
    "optional",
    Schema.optional(Schema.String),
    ({ text }) => text ?? absent,
    ({ text }) => text,
    (text) => text?.toUpperCase()
  ),
  optionalKey: column(
    "optionalKey",
    Schema.optionalKey(Schema.String),
    ({ text }) => text ?? absent,
    ({ text }) => text || absent,
    (text) => text.toUpperCase()
  ),
  set: column(
    "set",
    Schema.ReadonlySet(Schema.String),
    ({ tags }) => new Set(tags),
    ({ tags }) => new Set(tags.toSorted()),
    (tags) => new Set([...tags].toReversed())
  ),
  record: column(
    "record",
    Schema.Record(Schema.String, Schema.Int),
    ({ tags }) => counts(tags),
    ({ tags }) => counts(tags.toSorted()),
    (record) => ({ ...record, all: Object.keys(record).length })
  ),
  variant: column<typeof Status.Type>(
    "variant",
    Status,
    ({ n }) => n < 4 ? { _tag: "Open" } : { _tag: "Sold", fee: n },
    ({ n }) => n <= 4 ? { _tag: "Open" } : { _tag: "Sold", fee: n },
    (status) => status._tag === "Sold" ? { ...status, fee: 100 * status.fee } : status
  ),
  date: column(
    "date",
    Schema.Date,
    ({ n }) => new Date(1000 * n),
    ({ n }) => new Date(1000 * n + 1),
    (date) => new Date(date.getTime() + 60_000)
  ),
  dateTime: column(
    "dateTime",
    Schema.NullOr(Schema.DateTimeUtc),
    ({ n }) => n === 0 ? null : DateTime.makeUnsafe(n),
    ({ n }) => DateTime.makeUnsafe(n),
    (time) => time && DateTime.add(time, { days: 1 })
  ),
  class: column(
    "class",
    Money,
    ({ n, text }) => new Money({ cents: n, ...text !== undefined && { memo: text } }),
    ({ n, text }) => new Money({ cents: n, memo: text }),
    ({ cents }) => new Money({ cents: cents + 1 })
  ),
  tree: column(
    "tree",
    Tree,
    ({ tags }) => treeOf(lengths(tags)),
    ({ tags }) => treeOf(lengths(tags).toReversed()),
    doubled
  )
}
