/**
 * The wire format between remote clients and members.
 *
 * Requests and responses share one layout: `0xDC`, the version, a JSON head, the item count, and the items. Request
 * items are statements, encoded as in the log. Response items are result sets.
 */
import * as RaftError from "effect-raft/RaftError"
import * as Schema from "effect/Schema"
import { readStep, writeStep } from "../protocol/commandCodec.ts"
import type { ResultSet, Row, Step, Value } from "../protocol/statement.ts"
import { Reader, type Writer, written } from "../protocol/valueCodec.ts"

const { Boolean: Flag, Finite, Int, Literals, String: Text, Struct, TaggedStruct, Union, optional } = Schema

const Options = Struct({
  consistency: optional(Literals(["linearizable", "lease", "stale"])),
  maxAge: optional(Finite)
})

/**
 * The fields of a transaction request. `known` is the token under which the member has cached the earlier statements.
 * Without it, the request contains all statements.
 */
const TransactionFields = { known: optional(Text), base: Int, ignoresForeignKeys: Flag }

const RequestHead = Union([
  TaggedStruct("CatchUp", { options: Options }),
  TaggedStruct("Read", { options: Options }),
  /** Executes a statement in a transaction. */
  TaggedStruct("Next", TransactionFields),
  TaggedStruct("Check", { ...TransactionFields, options: Options }),
  TaggedStruct("Commit", TransactionFields),
  /** Opens a named view, for the three requests below. */
  TaggedStruct("Keep", { view: Text, options: Options }),
  TaggedStruct("ReadKept", { view: Text }),
  /** Older versions omit `number` and get the next chunk. */
  TaggedStruct("NextPiece", { view: Text, number: optional(Int) }),
  TaggedStruct("Release", { view: Text })
])
export type RequestHead = typeof RequestHead.Type

const ResponseHead = Union([
  TaggedStruct("Failed", { error: Union(RaftError.all) }),
  /** A serialization conflict. `question` is the statement whose result changed. */
  TaggedStruct("Lost", { question: Text }),
  /** The transaction is not in the member's cache. The client must resend all statements. */
  TaggedStruct("NeedsAll", {}),
  TaggedStruct("Done", {
    /** The `Rejection`, if the statement failed. */
    refusal: optional(Struct({ errcode: Int, message: Text })),
    /** Set after a statement in a transaction. `saw` is the result digest, and `isOver` means that it rolled back. */
    next: optional(Struct({ known: Text, saw: Text, base: Int, isOver: Flag })),
    isLast: optional(Flag)
  })
])
export type ResponseHead = typeof ResponseHead.Type

const [magic, version] = [0xdc, 1] as const

/** The maximum request size. Nodes accept larger commands only if `maxCommandBytes` is raised. */
export const maxRequestBytes: number = 16 * 1024 * 1024

/** The maximum response size. The outcome of a command is exempt. */
export const maxResponseBytes: number = 64 * 1024 * 1024

/** Builds the codec for messages with the given head schema and item encoding. */
const makeCodec = <Head, Item>(
  schema: Schema.Codec<Head, unknown>,
  writeItem: (writer: Writer, item: Item) => void,
  readItem: (reader: Reader) => Item
) => {
  const codec = Schema.fromJsonString(Schema.toCodecJson(schema))
  const toText = Schema.encodeSync(codec)
  const fromText = Schema.decodeSync(codec)
  return {
    encode: (head: Head, items: ReadonlyArray<Item>): Uint8Array<ArrayBuffer> =>
      written((writer) => {
        writer.byte(magic)
        writer.byte(version)
        writer.text(toText(head))
        writer.natural(items.length)
        for (const item of items) writeItem(writer, item)
      }).slice(),
    /** Throws if the bytes are not a valid message. */
    decode: (bytes: Uint8Array): { readonly head: Head; readonly items: ReadonlyArray<Item> } => {
      const reader = new Reader(bytes)
      if (reader.byte() !== magic || reader.byte() !== version) throw new Error("unsupported message version")
      const head = fromText(reader.text())
      return { head, items: reader.list(readItem) }
    }
  }
}

/** Result set flags. */
const [hasArrays, hasWritten] = [1, 2] as const

/** Column names are written once, before the rows. */
const writeResultSet = (writer: Writer, { rows, written }: ResultSet): void => {
  const [first = []] = rows
  writer.byte((Array.isArray(first) ? hasArrays : 0) + (written === undefined ? 0 : hasWritten))
  const names = Object.keys(first)
  writer.natural(names.length)
  if (!Array.isArray(first)) { for (const name of names) writer.text(name) }
  writer.natural(rows.length)
  for (const row of rows) for (const value of Object.values<Value>(row)) writer.value(value)
  if (written !== undefined) { for (const value of [written.changes, written.lastInsertRowid]) writer.value(value) }
}

const readNumber = (reader: Reader): number | bigint => {
  const value = reader.value()
  return typeof value === "bigint" ? value : Number(value)
}

const readResultSet = (reader: Reader): ResultSet => {
  const flags = reader.byte()
  const width = reader.natural()
  const isArray = (flags & hasArrays) !== 0
  const names = isArray ? [] : Array.from({ length: width }, () => reader.text())
  const readRow = (): Row =>
    isArray
      ? Array.from({ length: width }, () => reader.value())
      : Object.fromEntries(names.map((name) => [name, reader.value()]))
  const rows = reader.list(readRow)
  if ((flags & hasWritten) === 0) return { rows }
  return { rows, written: { changes: readNumber(reader), lastInsertRowid: readNumber(reader) } }
}

export const requestCodec = makeCodec<RequestHead, Step>(RequestHead, writeStep, readStep)
export const responseCodec = makeCodec<ResponseHead, ResultSet>(ResponseHead, writeResultSet, readResultSet)
