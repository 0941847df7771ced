/**
 * Serves the dashboard's static files. Node strips the types from each TypeScript module on its first request, so there
 * is no build step.
 */
import { Effect } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { stripTypeScriptTypes } from "node:module"
import { extname, join } from "node:path"
import * as Reply from "./Reply.ts"

const folder = join(import.meta.dirname, "page")

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".ts": "text/javascript; charset=utf-8"
}

/**
 * The Content Security Policy. The dashboard loads only its own files, but may connect to other nodes. Framing is
 * forbidden, to prevent clickjacking.
 */
const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self' http: https:; "
  + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

/** Suppresses Node's warning that this API is experimental, which users cannot act on. */
const withoutTypes = (code: string): string => {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return stripTypeScriptTypes(code)
  } finally {
    process.emitWarning = emitWarning
  }
}

const load = (name: string): Reply.Reply => {
  const text = readFileSync(join(folder, name), "utf8")
  return Reply.ok(extname(name) === ".ts" ? withoutTypes(text) : text, {
    "Content-Type": types[extname(name)] ?? "text/plain",
    "Cache-Control": "no-cache",
    "Content-Security-Policy": policy,
    "X-Content-Type-Options": "nosniff"
  })
}

const names = new Set(readdirSync(folder).filter((name) => extname(name) in types))

const loaded = new Map<string, Reply.Reply>()

/** Responds with the named dashboard file. */
export const respond = (name: string): Effect.Effect<Reply.Reply> =>
  Effect.sync(() => {
    if (!names.has(name)) return Reply.notFound
    const cached = loaded.get(name) ?? load(name)
    loaded.set(name, cached)
    return cached
  })
