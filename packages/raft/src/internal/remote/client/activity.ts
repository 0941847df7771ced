/** Tells a busy client, which is worth a move to the leader, from a quiet one. */
import type { Request, Response } from "../protocol/clientMessages.ts"

/** The score from which a client is busy. Each command or query adds one. */
const busyScore = 10

/** The idle time that takes one from the score, in milliseconds. Waiting for a response is not idle time. */
const idleMillis = 100

const callsIn = (request: Request): number => {
  if ("do" in request) return request.do.length
  if ("part" in request) return request.calls?.filter(({ start }) => start !== undefined).length ?? 1
  return "see" in request ? 1 + (request.more?.length ?? 0) : 0
}

export class Activity {
  #score = 0
  #idleSince = Number.NEGATIVE_INFINITY

  get isBusy(): boolean {
    return this.#score >= busyScore
  }

  /** Records a request that was sent at `start`. Polls do not count, and neither do attempts that must be repeated. */
  record(request: Request, { not, outcomes = [] }: Response, start: number, end: number): void {
    const calls = not === undefined && !outcomes.some((outcome) => "open" in outcome) ? callsIn(request) : 0
    const idle = Math.max(0, (calls === 0 ? end : start) - this.#idleSince)
    this.#score = Math.min(2 * busyScore, Math.max(0, this.#score - idle / idleMillis) + calls)
    this.#idleSince = end
  }
}
