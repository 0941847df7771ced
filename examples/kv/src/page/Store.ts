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

/** The message to show for an error response. */
export const problemOf = (status: number, { _tag, detail, leader }: Body, isNew: boolean): string => {
  switch (_tag) {
    case "NotLeader":
      return leader
        ? `Nothing was changed: only ${leader.id} accepts writes now. Open its dashboard: http://${leader.http}/`
        : "Nothing was changed: there is no leader. Try again in a moment."
    case "Busy":
      return "Nothing was changed: the store is busy. Try again in a moment."
    case "Unknown":
      return "The store did not respond in time. The change may have happened, or may still happen."
    case "PreconditionFailed":
      return isNew
        ? "Nothing was changed: this key already exists. Close this dialog and open the key from the list."
        : "Nothing was changed: another client has modified this key. Close this dialog and open the key again."
    case "KeyNotFound":
      return "This key no longer exists."
    default:
      return `The store rejected the request${detail === undefined ? ` (status ${status})` : `: ${detail}`}.`
  }
}

const unreachable = "There was no response. If you made a change, it may or may not have happened."

const unaddressable = "A browser cannot request a key with this name. Use another client."

const request = async <A>(
  path: string,
  init: RequestInit & { readonly headers?: Readonly<Record<string, string>> },
  read: (body: string, tag: string | undefined) => A
): Promise<Outcome<A>> => {
  try {
    const response = await fetch(path, init)
    const text = await response.text()
    if (response.ok) return { value: read(text, response.headers.get("etag") ?? undefined) }
    const body: Body = JSON.parse(text)
    return { problem: problemOf(response.status, body, init.headers?.["If-None-Match"] !== undefined) }
  } catch {
    return { problem: unreachable }
  }
}

export const list = (prefix: string, after: string): Promise<Outcome<KeyPage>> =>
  request(
    `/page/keys?prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`,
    {},
    (text) => JSON.parse(text)
  )

export const get = async (key: string): Promise<Outcome<Seen>> => {
  const path = pathOf(key)
  if (path === undefined) return { problem: unaddressable }
  return request(`${path}?consistency=linearizable`, {}, (text, tag) => {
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
  return request(path, { method: value === null ? "DELETE" : "PUT", headers, body: value }, () => undefined)
}
