/**
 * What clients outside of the cluster ask, and what members answer: JSON, the same over every transport.
 *
 * A client may ask any member, and may ask twice. Its commands are numbered, and its queries change nothing.
 */
import * as Schema from "effect/Schema"
import * as CompiledParsers from "../../service/codec/compiledParsers.ts"

/** A number from 0 on. `Schema.Natural` makes about twenty calls for each, and every message has several of them. */
const Natural = Schema.declare((value): value is number => Number.isSafeInteger(value) && Number(value) >= 0)

/** A service's command or query, with its payload as JSON. */
const Call = Schema.Tuple([Schema.String, Schema.String, Schema.Unknown])
export type Call = typeof Call.Type

/** How many commands or queries one request carries at most. */
export const maxCalls = 256

/**
 * A member answers a request for news at once if its `wait` is no longer than this, in milliseconds. Members of earlier
 * releases wait that long.
 */
export const shortWait = 500

/**
 * The version of these messages that the client understands. From 2 on that includes the outcomes `busy` and `absent`,
 * and outcomes of the first commands alone. Clients of earlier releases do not send it, and members of earlier releases
 * pass over it.
 */
const Speaks = Schema.optionalKey(Natural)
export const speaks = 2

/**
 * The `membersAt` of the newest list of members that the client has. The response has a list only if the member knows a
 * newer one. Clients of earlier releases do not send it, and members of earlier releases pass over it.
 */
const Knows = Schema.optionalKey(Natural)

/**
 * Commands of one session; see `Sessions.submit`. The member answers after `wait` milliseconds at the latest.
 *
 * Without any command, and with `speaks`, the request opens the session: the response names it. Members of earlier
 * releases then answer without a name, and open it with the first command.
 */
const RunCommands = Schema.Struct({
  do: Schema.Array(Call).check(Schema.isMaxLength(maxCalls)),
  key: Schema.String.check(Schema.isPattern(/^[0-9a-f]{16}$/)),
  session: Schema.optionalKey(Natural),
  first: Natural.check(Schema.isGreaterThan(0)),
  wait: Natural,
  /**
   * Another member may have accepted some of the commands. A member that refuses one then withdraws its number, and
   * answers once it knows which of the two has come into the log first. Members of earlier releases pass over it.
   */
  isInDoubt: Schema.optionalKey(Schema.Literal(true)),
  speaks: Speaks,
  knows: Knows
})

/** Queries. The member answers from a state that contains at least the entry at `seen`. */
const RunQueries = Schema.Struct({
  see: Call,
  /**
   * Further queries with the same options. The response may have the outcomes of the first ones alone; the client then
   * asks again for the others. Members of earlier releases pass over this field, and so answer `see` alone.
   */
  more: Schema.optionalKey(Schema.Array(Call).check(Schema.isMaxLength(maxCalls - 1))),
  seen: Natural,
  wait: Natural,
  consistency: Schema.optionalKey(Schema.Literals(["linearizable", "lease", "stale"])),
  maxAge: Schema.optionalKey(Natural),
  /** The hash of the answer that the client has. The member answers once `see` has another answer. */
  unlike: Schema.optionalKey(Schema.String),
  speaks: Speaks,
  knows: Knows
})

/** A place in the history of a cluster; see `Place`. */
const Place = Schema.Struct({
  origin: Natural,
  term: Natural,
  index: Natural,
  isBefore: Schema.optionalKey(Schema.Literal(true))
})

/**
 * Asks for the changes of a service after a place. The member answers once there are some, or after `wait`
 * milliseconds.
 */
const AwaitChanges = Schema.Struct({
  tell: Schema.String,
  after: Schema.optionalKey(Place),
  wait: Natural,
  knows: Knows
})

/**
 * Several requests that wait for news, sent as one. The member answers once one of them has some, or after `wait`
 * milliseconds. A new request with the same `poll` ends the one before. Members of earlier releases do not understand
 * it.
 */
const AwaitAny = Schema.Struct({
  any: Schema.Array(Schema.Union([RunQueries, AwaitChanges])).check(Schema.isMaxLength(maxCalls)),
  poll: Schema.String.check(Schema.isMaxLength(32)),
  wait: Natural,
  knows: Knows
})

/** Asks for the members of the cluster. */
const ListMembers = Schema.Struct({ who: Schema.Literal("members") })

export const Request = Schema.Union([RunCommands, RunQueries, AwaitChanges, AwaitAny, ListMembers])
export type Request = typeof Request.Type
export type RunCommands = typeof RunCommands.Type
export type RunQueries = typeof RunQueries.Type
export type AwaitChanges = typeof AwaitChanges.Type
export type AwaitAny = typeof AwaitAny.Type

/** The outcome of a command or query. */
export type Outcome =
  | { readonly ok: unknown }
  /** The command's own error. */
  | { readonly refused: unknown }
  /** The function threw, or the request makes no sense. */
  | { readonly died: string }
  /** This member does not have the reply. Another one may. */
  | { readonly lost: true }
  /** There was no outcome in time. */
  | { readonly open: true }
  /**
   * This member refuses the command. `busy` says when to try again, in milliseconds. `isWithdrawn` says that no other
   * member has accepted it, nor ever will.
   */
  | { readonly busy: number; readonly reason: string; readonly isWithdrawn?: true }
  /** This member has no such command or query, or does not know a field of its payload. Another one may. */
  | { readonly absent: string; readonly isWithdrawn?: true }

/** Members of earlier releases say by a text that they lack a command or a query. */
export const understood = (outcome: Outcome): Outcome =>
  "died" in outcome && /^this member has no (command|query) /.test(outcome.died) ? { absent: outcome.died } : outcome

/** Clients check many outcomes, and a union of schemas would take several times as long. */
const Outcome = Schema.declare((value): value is Outcome => {
  // Untested: without this line `in` throws, and the reader of the message refuses it as well.
  if (typeof value !== "object" || value === null) return false
  return "ok" in value || "refused" in value || ("died" in value && typeof value.died === "string")
    || ("lost" in value && value.lost === true) || ("open" in value && value.open === true)
    || ("busy" in value && typeof value.busy === "number" && "reason" in value && typeof value.reason === "string")
    || ("absent" in value && typeof value.absent === "string")
})

/** A change, with its payload and its reply as JSON; see `Replicated.Change`. */
const Change = Schema.Union([
  Schema.TaggedStruct("Applied", {
    tag: Schema.String,
    payload: Schema.Unknown,
    reply: Schema.Unknown,
    at: Place,
    now: Schema.Finite
  }),
  Schema.TaggedStruct("Due", { at: Place, now: Schema.Finite }),
  Schema.TaggedStruct("Missed", { at: Place })
])
export type Change = typeof Change.Type

const Member = Schema.Struct({ id: Schema.String, address: Schema.String })

const news = {
  outcomes: Schema.optionalKey(Schema.Array(Outcome)),
  /** The hash of the answer of a watched query. */
  hash: Schema.optionalKey(Schema.String),
  changes: Schema.optionalKey(Schema.Array(Change)),
  /** `changes` has all changes up to this place. */
  at: Schema.optionalKey(Place)
}
const News = Schema.Struct(news)
export type News = typeof News.Type

export const Response = Schema.Struct({
  ...news,
  /** What is new, with the place of the request in `any`. */
  any: Schema.optionalKey(Schema.Array(Schema.Tuple([Natural, News]))),
  /** Why the member did nothing. */
  not: Schema.optionalKey(Schema.Literals(["leader", "now", "session", "understood"])),
  /** How long the client waits before it asks again, in milliseconds. */
  pause: Schema.optionalKey(Natural),
  detail: Schema.optionalKey(Schema.String),
  session: Schema.optionalKey(Natural),
  /** The last entry that this member had applied. */
  seen: Natural,
  leader: Schema.optionalKey(Schema.String),
  /** The number of the cluster; see `Place`. A cluster that was restored from a backup has another one. */
  origin: Schema.optionalKey(Natural),
  members: Schema.optionalKey(Schema.Array(Member)),
  /** The entry that last changed the members. */
  membersAt: Schema.optionalKey(Natural)
})
export type Response = typeof Response.Type

/** Makes the function that reads a text. It returns undefined if the text is something else. */
const reader = <A>(schema: Schema.Codec<A, unknown>): (text: string) => A | undefined => {
  const is = CompiledParsers.guard(schema)
  const isOne = (value: unknown): value is A => is(value)
  return (text) => {
    try {
      const value: unknown = JSON.parse(text)
      return isOne(value) ? value : undefined
    } catch {
      return undefined
    }
  }
}

export const readRequest = reader(Request)
export const readResponse = reader(Response)

/** Requests and responses consist of JSON alone, so nothing needs to be encoded. */
export const write = (message: Request | Response): string => JSON.stringify(message)
