/**
 * Finds a member that answers.
 *
 * The client keeps asking one member. If that member gives no answer, the client asks the next one, and comes back only
 * once all others have failed. It prefers the leader, which need not forward commands, as long as it can reach it.
 */
import * as Effect from "effect/Effect"
import { Unreachable } from "../../../RaftError.ts"
import type { Fate } from "../../commands/outcome.ts"
import { withGuardedLoggers } from "../../primitives/safeLoggers.ts"
import { readResponse, type Request, type Response, understood, write } from "../protocol/clientMessages.ts"
import { MemberCache } from "./memberCache.ts"
import { RetryPolicy } from "./retryPolicy.ts"

/** What an attempt may take, in milliseconds, and who wants to know that the request leaves. */
export interface Attempt {
  /** How long it may take to connect. */
  readonly connect: number
  /** How long the member may be silent. */
  readonly limit: number
  /** How long a member that has begun to answer may take in all. */
  readonly patience: number
  /**
   * Asked right before the request leaves, which may be long after it was written. If it answers `false`, the request
   * must not leave, and the answer is `withdrawn`.
   */
  readonly mayLeave?: (() => boolean) | undefined
  /** Called right before the request leaves. If it is never called, the request has certainly not arrived. */
  readonly onLeave: () => void
}

/** The members that a client can ask, and how requests get to them. */
export interface Endpoints {
  /** The members of the cluster, as far as the client knows. Each one always has the same name here. */
  readonly members: () => ReadonlyArray<string>
  /** The members that the program has given. The client asks those as well once all others have failed. */
  readonly given?: ReadonlyArray<string>
  readonly ask: (member: string, request: string, attempt: Attempt) => Effect.Effect<string | Failure>
  /**
   * Proxies on the way may send a request to several members. So the refusal of one member does not speak for the
   * others.
   */
  readonly hasProxies?: true
  /** What is known of the members. */
  readonly acquaintances?: MemberCache
  /** Notes the members of the cluster. Undefined if the client cannot reach them by their addresses. */
  readonly learn?: (members: NonNullable<Response["members"]>) => void
}

/** Why a member has not answered. */
export interface Failure {
  readonly unreachable: Unreachable
  /** The one that was asked has certainly not done anything. */
  readonly isCertain: boolean
  /** It has refused the request, so the request has left. A proxy may have sent it to another member as well. */
  readonly isRefusal?: boolean
  /** There was no answer, or no connection, in time. More time may help. */
  readonly isSilent?: boolean
  /** The request has too many bytes. */
  readonly isTooLarge?: boolean
  /** The member, or a server before it, refuses this client. */
  readonly isDenied?: boolean
  /** How long the member wants to be left alone, in milliseconds. */
  readonly pause?: number
  /** All members refuse this client, so it is no use to ask again. */
  readonly isFinal?: boolean
  /** The request has not left, because it may not any more. */
  readonly isWithdrawn?: boolean
}

export interface MemberResponse {
  readonly member: string
  readonly response: Response
}

export const isFailure = (answer: MemberResponse | Failure): answer is Failure => "unreachable" in answer

export interface Options {
  /** The attempts before this one, if the request is repeated. */
  readonly attempts?: RetryPolicy
  /** Asks none of these members, as long as there is another one. */
  readonly without?: ReadonlySet<string> | undefined
  /** Asks the leader that could not be reached last. If it still cannot, nothing changes. */
  readonly isProbe?: boolean
  /** See `Attempt`. */
  readonly mayLeave?: () => boolean
  /** Called right before the request leaves: it may arrive from now on. */
  readonly onLeave?: () => void
  /**
   * Called before the pause with what became of the commands of the request. If there are outcomes, they say more of
   * each.
   */
  readonly onEnd?: (fate: Fate) => void
}

export interface Failover {
  /**
   * Asks one member, which has `patience` milliseconds at most. After a failure it pauses, so that the caller can ask
   * again at once.
   */
  readonly ask: (request: Request, patience: number, options?: Options) => Effect.Effect<MemberResponse | Failure>
  /** What became of a request that one member refuses. */
  readonly refusal: Fate
  /** How many members can be asked. */
  readonly size: () => number
  /** The newest entry that any member had applied when it answered. */
  readonly seen: () => number
  /** How often the client has noticed that the cluster was restored from a backup. */
  readonly restorations: () => number
  /** Whether the client knows the leader, and could not reach it last. */
  readonly misses: () => boolean
  /** Why the member that was asked last gave no answer. Undefined if it has answered. */
  readonly unreachable: () => Unreachable | undefined
}

export const failureOf = (
  node: string,
  reason: Unreachable["reason"],
  detail: string,
  isCertain: boolean
): Failure => ({
  unreachable: new Unreachable({ node, reason, detail }),
  isCertain
})

export const withdrawn = (node: string): Failure => ({
  ...failureOf(node, "Absent", "the request was withdrawn", true),
  isWithdrawn: true
})

/** Smaller numbers stand for clusters that have none of their own. */
const firstOrigin = 2

/** Whether a member should have opened a session, and could not. Those of earlier releases do not tell their origin. */
const isUnnamed = (request: Request, { origin, session }: Response): boolean =>
  "do" in request && request.do.length === 0 && session === undefined && origin !== undefined

/** What the client has learnt of the log of the cluster. */
class History {
  private origin: number | undefined
  seen = 0
  restorations = 0

  /** Returns whether the cluster was restored from a backup since the last response. */
  hear(request: Request, { origin = 0, outcomes = [], seen }: Response): boolean {
    const isOther = origin >= firstOrigin && this.origin !== undefined && origin !== this.origin
    // Members of earlier releases do not tell the number of the cluster. But a linearizable answer is never older than
    // what the client had seen before it asked.
    const isFresh = "see" in request && request.unlike === undefined
      && (request.consistency ?? "linearizable") === "linearizable" && outcomes.some((outcome) => "ok" in outcome)
    const isRestored = isOther || (isFresh && seen < request.seen)
    if (isRestored) {
      this.restorations++
      this.seen = 0
    }
    if (origin >= firstOrigin) this.origin = origin
    this.seen = Math.max(this.seen, seen)
    return isRestored
  }
}

/** Reads what a member has answered. A proxy, or the server of a page, may have answered instead. */
const read = (member: string, request: Request, text: string): MemberResponse | Failure => {
  const response = readResponse(text)
  if (response === undefined) return failureOf(member, "Version", "what answers there is no member", false)
  const outcomes = response.outcomes?.map(understood)
  if (outcomes !== undefined) return { member, response: { ...response, outcomes } }
  // Only members of earlier releases do not understand `any`, and its sender knows what to do then.
  if (response.not !== "understood" || "any" in request) return { member, response }
  const detail = response.detail ?? "it does not understand the request"
  return { ...failureOf(member, "Version", detail, true), isRefusal: true }
}

/** What became of the commands of a request, before anybody has looked at their outcomes. */
const fateOf = (answer: MemberResponse | Failure, refusal: Fate): Fate => {
  if (isFailure(answer)) {
    if (!answer.isCertain) return "MayHaveHappened"
    return answer.isRefusal === true ? refusal : "DidNotHappen"
  }
  const { not } = answer.response
  // No member accepts anything in a session that the cluster has forgotten.
  if (not === "session") return "DidNotHappen"
  // A member that is cut off may have passed commands on before.
  return not === undefined || not === "leader" ? "MayHaveHappened" : refusal
}

class Members implements Failover {
  private readonly endpoints: Endpoints
  private readonly history = new History()
  private readonly acquaintances: MemberCache
  /** The refusal of one member speaks for the others only if nobody on the way can have asked them as well. */
  readonly refusal: Fate
  /** The place of the next member to ask, in the list of members. */
  private place = 0
  /** The leader, if a member has named another one than itself. */
  private preferred: string | undefined
  /** The leader, if the client knows it and could not reach it. */
  private missed: string | undefined
  private failure: Failure | undefined
  /** The change of members that the client has heard of last. */
  private knows: number | undefined

  constructor(endpoints: Endpoints) {
    this.endpoints = endpoints
    this.acquaintances = endpoints.acquaintances ?? new MemberCache()
    this.refusal = endpoints.hasProxies === true ? "MayHaveHappened" : "DidNotHappen"
  }

  readonly size = () => this.endpoints.members().length
  readonly seen = () => this.history.seen
  readonly restorations = () => this.history.restorations
  readonly unreachable = () => this.failure?.unreachable
  readonly misses = () => this.missed !== undefined

  readonly ask: Failover["ask"] = (request, patience, options = {}) =>
    Effect.suspend(() => {
      const { attempts = new RetryPolicy(), isProbe, mayLeave, onEnd = () => {}, onLeave = () => {} } = options
      const member = this.choose(attempts, options)
      if (member === undefined) {
        onEnd("DidNotHappen")
        return this.fail(member, failureOf("the cluster", "Unlisted", "no member is known", true), patience, attempts)
      }
      const asked = this.attempt(member, request, patience, attempts, { mayLeave, onLeave })
      return Effect.flatMap(asked, (text): Effect.Effect<MemberResponse | Failure> => {
        const answer = typeof text === "string" ? read(member, request, text) : text
        // Queries change nothing, wherever else they have gone.
        onEnd(fateOf(answer, "do" in request ? this.refusal : "DidNotHappen"))
        if (!isFailure(answer)) {
          this.hear(member, request, answer.response)
          return this.accept(answer, patience, attempts)
        }
        if (answer.isWithdrawn !== true && isProbe !== true) return this.fail(member, answer, patience, attempts)
        return Effect.succeed(answer)
      })
    })

  private attempt(
    member: string,
    request: Request,
    patience: number,
    attempts: RetryPolicy,
    leaving: Pick<Attempt, "mayLeave" | "onLeave">
  ) {
    const text = write(this.knows === undefined ? request : { ...request, knows: this.knows })
    const wait = "wait" in request ? request.wait : 0
    return this.endpoints.ask(member, text, {
      connect: Math.min(patience, attempts.limit(0, 0)),
      limit: Math.min(patience, attempts.limit(wait, text.length)),
      patience,
      ...leaving
    })
  }

  /** Pauses if the member has done nothing. */
  private accept(answer: MemberResponse, patience: number, attempts: RetryPolicy): Effect.Effect<MemberResponse> {
    const { not, pause } = answer.response
    if (not === undefined || not === "session") {
      attempts.succeeded()
      return Effect.succeed(answer)
    }
    attempts.failed({})
    return Effect.as(attempts.rest(this.size(), patience, pause), answer)
  }

  /** Pauses. The next request goes to another member. */
  private readonly fail = Effect.fnUntraced({ self: this }, function*(
    member: string | undefined,
    failure: Failure,
    patience: number,
    attempts: RetryPolicy
  ) {
    this.failure = failure
    if (failure.isTooLarge === true) return failure
    const { unreachable } = failure
    const isNew = this.acquaintances.of(member ?? unreachable.node).failed(unreachable)
    if (isNew) yield* withGuardedLoggers(Effect.logWarning(unreachable.message))
    attempts.failed(failure)
    this.goOn(member)
    if (attempts.areDenied(this.size())) return { ...failure, isFinal: true }
    yield* attempts.rest(this.size(), patience, failure.pause)
    return failure
  })

  private choose(attempts: RetryPolicy, { isProbe, without }: Options): string | undefined {
    const known = this.endpoints.members()
    const members = attempts.haveFailed(known.length) ? [...new Set([...known, ...this.endpoints.given ?? []])] : known
    const { missed, place, preferred } = this
    if (isProbe === true && missed !== undefined) return missed
    const canAnswer = (member: string) => without?.has(member) !== true
    // Once those that are well have failed, too, the others may be well again.
    const isAny = attempts.haveFailed(known.filter((each) => this.acquaintances.isWell(each)).length)
    const isGood = (member: string) => canAnswer(member) && (isAny || this.acquaintances.isWell(member))
    if (preferred !== undefined && members.includes(preferred) && isGood(preferred)) return preferred
    const inTurn = members.map((_, step) => members[(place + step) % members.length])
    const find = (is: (member: string) => boolean) => inTurn.find((member) => member !== undefined && is(member))
    return find(isGood) ?? find(canAnswer) ?? inTurn[0]
  }

  /** From now on the client asks the member after this one. */
  private goOn(member: string | undefined): void {
    const known = this.endpoints.members()
    this.place = member !== undefined && known.includes(member) ? known.indexOf(member) + 1 : this.place + 1
    this.preferred = undefined
  }

  /** Finds out from a response which member to ask next. */
  private hear(member: string, request: Request, response: Response): void {
    const { any = [], detail, leader, members = [], membersAt, not, outcomes = [] } = response
    this.acquaintances.of(member).answered()
    this.failure = detail === undefined ? undefined : failureOf(member, "Refused", detail, false)
    // Another cluster counts its entries anew.
    if (this.history.hear(request, response)) this.knows = undefined
    // A member that lags behind may have an older list.
    if (members.length > 0 && (this.knows ?? 0) <= (membersAt ?? Number.POSITIVE_INFINITY)) {
      this.knows = membersAt
      this.endpoints.learn?.(members)
    }
    const hasLeft = members.length > 0 && !members.some(({ id }) => id === member)
    // A member that is cut off from the cluster has no outcome, and one of an earlier release lacks some requests.
    const isOpen = outcomes.some((outcome) => "open" in outcome || "absent" in outcome) || isUnnamed(request, response)
    // The streams of the client share a request. Another member may have the query of each.
    const isAbsent = any.some(([, { outcomes = [] }]) => outcomes.some((outcome) => "absent" in understood(outcome)))
    if (hasLeft || isOpen || isAbsent || not === "leader" || not === "now") this.goOn(member)
    if (leader !== undefined) this.prefer(leader, member)
  }

  /** Notes the leader that a member has named. */
  private prefer(leader: string, member: string): void {
    const isWell = this.acquaintances.isWell(leader)
    // After a probe the client has asked another member last.
    if (leader !== member || leader === this.missed) this.preferred = isWell ? leader : undefined
    this.missed = isWell ? undefined : leader
  }
}

export const make = (endpoints: Endpoints): Failover => new Members(endpoints)
