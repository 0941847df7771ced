/** Answers the requests of clients outside of the cluster, on any member. */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Log from "../../../engine/data/Log.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { type Membership, reachable } from "../../../engine/data/membership/Membership.ts"
import type { State } from "../../../engine/data/State.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import type { Described } from "../../service/registry.ts"
import { readRequest, type Request, type Response } from "../protocol/clientMessages.ts"
import * as Operations from "../protocol/payloadCodecs.ts"
import * as CommandHandler from "./commandHandler.ts"
import { type Limits, LoadShedding } from "./loadShedding.ts"
import * as LongPollHandler from "./longPollHandler.ts"
import * as QueryHandler from "./queryHandler.ts"
import { type Form, writeWithin } from "./responseLimits.ts"
import { SentResults } from "./sentResults.ts"

type Options = CommandHandler.Options & QueryHandler.Options & LongPollHandler.Options

/** What the server needs of its node. */
export interface Host extends Omit<Options, "services" | "polls" | "told"> {
  readonly state: () => State
  readonly limits: Limits
  readonly clock: Clock.Clock
  /** Whether the node has no current state, so that another member should be asked for news. */
  readonly isCutOff: () => boolean
}

/** The way on which a request came. */
export interface Line {
  /** How many bytes a response can have. */
  readonly maxBytes: number
  /** Whether the server that has accepted the request accepts no more. */
  readonly isClosing: () => boolean
  /** The services as the clients on this way see them. By default they may use everything. */
  readonly services?: Options["services"]
}

/** A response without the fields that all responses have. */
type ResponseBody = Omit<Response, "seen" | "leader" | "origin">

type Members = Pick<Response, "members" | "membersAt">

/**
 * How long every response to a client of an earlier release has the list of members after a change, in milliseconds.
 * Such a client asks for the list once a minute. An operator may replace all members within less time.
 */
const newsOfMembers = 60_000

const none: Members = {}

/** The members of the cluster, and when they have changed. */
class MemberNews {
  readonly #clock: Clock.Clock
  #membership: Membership | undefined
  #list: Members = none
  #until = 0

  constructor(clock: Clock.Clock) {
    this.#clock = clock
  }

  /** Returns the members. */
  list({ log }: State): Members {
    const membership = Log.membership(log)
    if (membership !== this.#membership) {
      this.#membership = membership
      this.#until = nowOf(this.#clock) + newsOfMembers
      const members = reachable(membership).map(({ address, id }) => ({ id, address }))
      this.#list = { members, membersAt: Log.changeIndex(log) }
    }
    return this.#list
  }

  /** Returns the members if a client may not know them yet. `known` is the change that it knows. */
  for(known: Index | undefined, state: State): Members {
    const list = this.list(state)
    if (known !== undefined) return (list.membersAt ?? 0) > known ? list : none
    if (this.#until === 0) return none
    if (nowOf(this.#clock) >= this.#until) this.#until = 0
    return list
  }
}

/** The longest time that a request waits at a member, in milliseconds. */
const longestWait = 10_000

/** How long a client waits before it repeats a request for which the member has no room, in milliseconds. */
const pauseOfFull = 200

/** How long a client waits before it asks another member for news. In an outage no member has any. */
const pauseOfCutOff = 100

const full: ResponseBody = { not: "now", pause: pauseOfFull, detail: "this member works on too many requests" }

const open: Line = { maxBytes: Number.POSITIVE_INFINITY, isClosing: () => false }

export class RequestServer {
  /** The services of the node, by name. */
  readonly services: Options["services"]
  readonly #host: Host
  readonly #options: Omit<Options, "services">
  readonly #budget: LoadShedding
  readonly #members: MemberNews

  constructor(host: Host, services: ReadonlyArray<Described>) {
    this.#host = host
    this.#budget = new LoadShedding(host.limits)
    this.#members = new MemberNews(host.clock)
    const all = services.map((described) => [described.id, { described, ...Operations.of(described) }] as const)
    this.services = new Map(all)
    this.#options = { ...host, polls: new Map(), told: new SentResults() }
  }

  /** Answers a request. Never fails: what is wrong with it is in the response. */
  readonly answer = (text: string, line: Line = open): Effect.Effect<string> =>
    Effect.suspend(() => {
      const request = readRequest(text)
      const body = this.#budget.within(text.length, this.#respond(request, line), full)
      return Effect.map(body, (body) => this.#write(body, line, request))
    })

  #write(body: ResponseBody, { maxBytes }: Line, request: Request | undefined): string {
    const { applied, feed } = this.#host
    const state = this.#host.state()
    const form = formOf(request)
    const known = request !== undefined && "knows" in request ? request.knows : undefined
    const response = {
      ...this.#members.for(known, state),
      ...explained(body, { applied: applied(), commit: state.commit }, form),
      seen: applied(),
      origin: feed.recent.originOf(),
      ...(state.leader !== undefined && { leader: state.leader })
    }
    return writeWithin(response, maxBytes, form)
  }

  #respond(request: Request | undefined, line: Line): Effect.Effect<ResponseBody> {
    if (request === undefined) {
      return Effect.succeed({ not: "understood", detail: "this is not a request of effect-raft" })
    }
    if ("who" in request) return Effect.sync(() => this.#members.list(this.#host.state()))
    const limit = Math.min(request.wait, longestWait)
    const options = { ...this.#options, services: line.services ?? this.services }
    if ("do" in request) return CommandHandler.answer(options, request, limit)
    if ("any" in request) return this.#hold(LongPollHandler.any(options, request, limit), line)
    if ("tell" in request) return this.#hold(LongPollHandler.changes(options, request, limit), line)
    return request.unlike === undefined
      ? QueryHandler.answer(options, request, limit)
      : this.#hold(LongPollHandler.another(options, request, limit), line)
  }

  /**
   * Waits for news, as long as this member can have any. It answers early if it is cut off from the cluster, or if the
   * server that has accepted the request is closing. Then the client asks another member.
   */
  #hold(news: Effect.Effect<ResponseBody>, { isClosing }: Line): Effect.Effect<ResponseBody> {
    const { deadlines, isCutOff } = this.#host
    return Effect.map(
      deadlines.hold(news, () => isClosing() || isCutOff()),
      (body) => body ?? (isClosing() ? { not: "now" } : { not: "leader", pause: pauseOfCutOff })
    )
  }
}

/** Says why there is no outcome, if this node still applies its log. Another member may answer a query. */
const explained = (
  body: ResponseBody,
  { applied, commit }: { readonly applied: Index; readonly commit: Index },
  { isChange }: Form
): ResponseBody => {
  const { outcomes = [] } = body
  if (applied >= commit || outcomes.length === 0 || !outcomes.every((outcome) => "open" in outcome)) return body
  const detail = `it still applies its log, and has come to entry ${applied} of ${commit}`
  return isChange ? { ...body, detail } : { not: "now", pause: pauseOfFull, detail }
}

const formOf = (request: Request | undefined): Form => {
  const isChange = request !== undefined && "do" in request
  return { isChange, needsAll: isChange && request.speaks === undefined }
}
