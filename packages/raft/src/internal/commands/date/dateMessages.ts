/**
 * The side-channel messages about the date. The leader asks the voters for their clocks, and followers ask the leader
 * for the date. A response repeats `sentAt`, the monotonic time of the node that has asked.
 */
import * as Schema from "effect/Schema"
import * as JsonChannel from "../../primitives/jsonChannel.ts"

/** A voter, and by how many milliseconds its clock is ahead of the cluster's date. */
const WrongClock = Schema.Tuple([Schema.String, Schema.Finite])
export type WrongClock = typeof WrongClock.Type

const Message = Schema.Union([
  Schema.TaggedStruct("AskClock", { sentAt: Schema.Finite }),
  Schema.TaggedStruct("Clock", { sentAt: Schema.Finite, date: Schema.Finite }),
  Schema.TaggedStruct("AskDate", { sentAt: Schema.Finite }),
  Schema.TaggedStruct("Date", {
    sentAt: Schema.Finite,
    date: Schema.Finite,
    index: Schema.Natural,
    wrongClocks: Schema.Array(WrongClock)
  })
])
export type Message = typeof Message.Type

export const { read, write } = JsonChannel.make(Message)

/** How often a node repeats a question that has been answered, in milliseconds. */
export const askInterval = 10_000
