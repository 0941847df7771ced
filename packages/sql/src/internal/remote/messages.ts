/**
 * What programs outside of the cluster ask a member, and what it answers.
 *
 * Both have the same form: `0xDC`, the version, a head as JSON, the number of items, and the items. Those of a question
 * are statements, as in the log, and those of an answer are the answers of SQLite.
 */
import * as RaftError from "effect-raft/RaftError"
import * as Schema from "effect/Schema"
import { readStep, writeStep } from "../protocol/commandCodec.ts"
import type { Answer, Row, Step, Value } from "../protocol/statement.ts"
import { Reader, type Writer, written } from "../protocol/valueCodec.ts"

const { Boolean: Flag, Finite, Int, Literals, String: Text, Struct, TaggedStruct, Union, optional } = Schema

const Options = Struct({
  consistency: optional(Literals(["linearizable", "lease", "stale"])),
  maxAge: optional(Finite)
})

/**
 * A transaction. The member may know what was said in it: `known` is what it has called that. Otherwise all of it is in
 * the question.
 */
const Conversation = { known: optional(Text), base: Int, ignoresForeignKeys: Flag }

const Question = Union([
  TaggedStruct("CatchUp", { options: Options }),
  TaggedStruct("Read", { options: Options }),
  TaggedStruct("Next", Conversation),
  TaggedStruct("Check", { ...Conversation, options: Options }),
  TaggedStruct("Commit", Conversation),
  /** Keeps the database as it is, under a name. The others use it. */
  TaggedStruct("Keep", { view: Text, options: Options }),
  TaggedStruct("ReadKept", { view: Text }),
  /** Earlier releases do not number the pieces. They get the one behind the newest. */
  TaggedStruct("NextPiece", { view: Text, number: optional(Int) }),
  TaggedStruct("Release", { view: Text })
])
export type Question = typeof Question.Type

const Told = Union([
  TaggedStruct("Failed", { error: Union(RaftError.all) }),
  TaggedStruct("Lost", { question: Text }),
  /** The member does not know the transaction, or not any more. It needs all that was said. */
  TaggedStruct("NeedsAll", {}),
  TaggedStruct("Done", {
    refusal: optional(Struct({ errcode: Int, message: Text })),
    /** After a statement of a transaction. */
    next: optional(Struct({ known: Text, saw: Text, base: Int, isOver: Flag })),
    isLast: optional(Flag)
  })
])
export type Told = typeof Told.Type

const [magic, version] = [0xdc, 1] as const

/** A question has at most so many bytes. Nodes accept larger commands only if `maxCommandBytes` says so. */
export const mostAsked: number = 16 * 1024 * 1024

/** An answer that is larger is refused, unless it tells what has become of a command. */
export const mostAnswered: number = 64 * 1024 * 1024

/** Makes the functions that write and read messages with such heads and items. */
const form = <Head, Item>(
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
    /** Throws if the bytes are no such message. */
    decode: (bytes: Uint8Array): { readonly head: Head; readonly items: ReadonlyArray<Item> } => {
      const reader = new Reader(bytes)
      if (reader.byte() !== magic || reader.byte() !== version) throw new Error("another release has written it")
      const head = fromText(reader.text())
      return { head, items: reader.list(readItem) }
    }
  }
}

/** Bits in the flags of an answer. */
const [hasArrays, hasWritten] = [1, 2] as const

/** All rows of an answer have the same names, which stand before them. */
const writeAnswer = (writer: Writer, { rows, written }: Answer): void => {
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

const readAnswer = (reader: Reader): Answer => {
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

export const questions = form<Question, Step>(Question, writeStep, readStep)
export const answers = form<Told, Answer>(Told, writeAnswer, readAnswer)
