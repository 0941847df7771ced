/** Reads and writes keys over HTTP, and maps error responses to messages for the user. */
import type { KeyPage } from "./KeyPage.ts"

/** A value as the dashboard last read it. `tag` is its ETag; undefined if the key has no value. */
export interface Seen {
  readonly value: string
  readonly tag: string | undefined
}

export type Outcome<A> = { readonly value: A } | { readonly problem: string }

interface Body {
  readonly _tag?: string
  readonly detail?: string
  readonly value?: string
  readonly leader?: { readonly id: string; readonly http: string } | null
}

/** `/kv/{key}`; undefined for `.` and `..`, which browsers resolve as path segments. */
export const pathOf = (key: string): string | undefined =>
  key === "." || key === ".." ? undefined : `/kv/${encodeURIComponent(key)}`

const noLeader = "there is no leader. To elect one, a majority of the nodes must reach each other"

const rejection = (status: number, { detail }: Body): string =>
  `The store rejected the request${detail === undefined ? ` (status ${status})` : `: ${detail}`}.`

/** The message for an error response to a read. */
export const readProblem = (status: number, body: Body): string => {
  switch (body._tag) {
    case "NotLeader":
      return body.leader ? "The node cannot reach the leader." : `The store is unavailable: ${noLeader}.`
    case "Busy":
      return "The store is busy. Try again in a moment."
    case "Unknown":
      return "The store did not respond in time. It responds only while a majority of the nodes reach each other."
    case "KeyNotFound":
      return "This key no longer exists."
    default:
      return rejection(status, body)
  }
}

/** The message for an error response to a write. */
export const writeProblem = (status: number, body: Body, isNew: boolean): string => {
  const { _tag, leader } = body
  switch (_tag) {
    case "NotLeader":
      return leader
        ? `Nothing was changed: only ${leader.id} accepts writes now. Open its dashboard: http://${leader.http}/`
        : `Nothing was changed: ${noLeader}.`
    case "Busy":
      return "Nothing was changed: the store is busy. Try again in a moment."
    case "Unknown":
      return "The store did not respond in time. The change may have happened, or may still happen."
    case "PreconditionFailed":
      return isNew
        ? "Nothing was changed: this key already exists. Open it from the list."
        : "Nothing was changed: another client has modified this key. Open it again from the list."
    default:
      return rejection(status, body)
  }
}

/** The messages for a failed request. */
interface Problems {
  readonly ofResponse: (status: number, body: Body) => string
  readonly noResponse: string
}

const readProblems: Problems = { ofResponse: readProblem, noResponse: "There was no response." }

const writeProblems = (isNew: boolean): Problems => ({
  ofResponse: (status, body) => writeProblem(status, body, isNew),
  noResponse: "There was no response. The change may have happened, or may still happen."
})

/** In milliseconds. A paused node accepts a request for the key list, and never responds. */
const listTimeout = 6000

const unaddressable = "A browser cannot request a key with this name. Use another client."

const request = async <A>(
  path: string,
  init: RequestInit,
  problems: Problems,
  read: (body: string, tag: string | undefined) => A
): Promise<Outcome<A>> => {
  try {
    const response = await fetch(path, init)
    const text = await response.text()
    if (response.ok) return { value: read(text, response.headers.get("etag") ?? undefined) }
    return { problem: problems.ofResponse(response.status, JSON.parse(text)) }
  } catch {
    return { problem: problems.noResponse }
  }
}

export const list = (prefix: string, after: string): Promise<Outcome<KeyPage>> =>
  request(
    `/page/keys?prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`,
    { signal: AbortSignal.timeout(listTimeout) },
    readProblems,
    (text) => JSON.parse(text)
  )

export const get = async (key: string): Promise<Outcome<Seen>> => {
  const path = pathOf(key)
  if (path === undefined) return { problem: unaddressable }
  return request(`${path}?consistency=linearizable`, {}, readProblems, (text, tag) => {
    const { value = "" }: Body = JSON.parse(text)
    return { value, tag }
  })
}

/**
 * Writes only if the key's ETag is still `tag`. Without a tag, the key must be absent. A null value deletes the key.
 */
export const change = async (key: string, value: string | null, tag: string | undefined): Promise<Outcome<void>> => {
  const path = pathOf(key)
  if (path === undefined) return { problem: unaddressable }
  const headers: Record<string, string> = tag === undefined ? { "If-None-Match": "*" } : { "If-Match": tag }
  const init = { method: value === null ? "DELETE" : "PUT", headers, body: value }
  return request(path, init, writeProblems(tag === undefined), () => undefined)
}
