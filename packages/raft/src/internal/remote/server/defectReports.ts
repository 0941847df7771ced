/** Decides what a remote client learns about an exception of the application's code. */
import * as Effect from "effect/Effect"
import * as HiddenDefects from "../../../shared/HiddenDefects.ts"
import { messageOf } from "../../reporting/defects.ts"

/** Returns the text that the client gets for an exception. */
export type Report = (defect: unknown) => string

export interface Options {
  readonly report: Report
}

/** Wraps an exception of an `allows` predicate, to distinguish it from the rejection of a call. */
export class PolicyDefect extends Error {}

/**
 * The text for a call that was not accepted. It concerns only the client's own request, unless the policy has thrown.
 */
export const reasonOf = (error: unknown, report: Report): string =>
  error instanceof PolicyDefect ? `the \`allows\` function has failed: ${report(error.cause)}` : messageOf(error)

/** Handles a request whose client gets no exception's message. Logs each distinct exception of the request once. */
export const hidden = <A>(handle: (report: Report) => Effect.Effect<A>): Effect.Effect<A> =>
  Effect.suspend(() => {
    const defects = new Map<string, unknown>()
    const response = handle((defect) => {
      defects.set(messageOf(defect), defect)
      return HiddenDefects.notice
    })
    return Effect.onExit(response, () => Effect.forEach(defects.values(), HiddenDefects.log, { discard: true }))
  })
