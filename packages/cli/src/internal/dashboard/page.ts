/** The operator's page: one sentence, the members, the last three hours, and the alarms. It has no script. */
import * as Events from "../diagnostics/events.ts"
import type { MemberReport, StatusReport } from "../diagnostics/statusReport.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as HealthSummary from "./healthSummary.ts"
import { css } from "./style.ts"
import * as Timeline from "./timeline.ts"

// Writes HTML. Texts of users stay texts: only what `html` has made is markup.

class Html {
  readonly markup: string
  constructor(markup: string) {
    this.markup = markup
  }
}

type Value = Html | string | number | undefined | ReadonlyArray<Html>

const escapes: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  "\"": "&quot;",
  "'": "&#39;"
}

const markupOf = (value: Value): string => {
  if (value === undefined) return ""
  if (value instanceof Html) return value.markup
  if (typeof value === "object") return value.map(({ markup }) => markup).join("")
  return String(value).replaceAll(/[&<>"']/g, (character) => escapes[character] ?? "")
}

/** A template. Put quotes around the values of attributes. */
const html = (parts: TemplateStringsArray, ...values: ReadonlyArray<Value>): Html =>
  new Html(parts.map((part, place) => part + markupOf(values[place])).join(""))

/** What the page shows. */
export interface Content {
  readonly report: StatusReport
  readonly past: Timeline.Past
  /** How many entries were committed when, while the page was served. */
  readonly commits: ReadonlyArray<{ readonly at: number; readonly commit: number }>
  /** In milliseconds since 1970. */
  readonly now: number
}

/** How long the axis is, in milliseconds. */
export const length = 3 * 60 * 60_000

/** How often a browser asks again, in seconds. */
export const interval = 5

const twoDigits = (value: number): string => String(value).padStart(2, "0")

/** The time on this machine, with the day if it is another one. */
const timeOf = (at: number, now: number): Html => {
  const date = new Date(at)
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map(twoDigits).join(":")
  const isToday = date.toDateString() === new Date(now).toDateString()
  const day = isToday ? "" : `${date.getFullYear()}-${twoDigits(date.getMonth() + 1)}-${twoDigits(date.getDate())} `
  return html`<time title="${FormatUnits.time(at)}">${day}${time}</time>`
}

const numberOf = (value: number | null): string => value === null ? "" : value.toLocaleString("en")

const memberRow = (member: MemberReport): Html => {
  const { address, applied, dataBytes, id, lag, notes, release, role, version } = member
  const program = [release, version].filter((each) => each !== null).join(", version ")
  return html`<tr><td>${id}</td><td>${role ?? "no answer"}</td><td>${address}</td>
<td class="number">${numberOf(applied)}</td><td class="number">${numberOf(lag)}</td>
<td class="number">${dataBytes === null ? "" : FormatUnits.bytes(dataBytes)}</td><td>${program}</td></tr>
${notes.map((note) => html`<tr class="note"><td></td><td colspan="6">${note}</td></tr>`)}`
}

const members = ({ report }: Content): Html => html`<h2>Members</h2><section><table>
<tr><th>name</th><th>role</th><th>address</th><th class="number">applied</th><th class="number">lag</th>
<th class="number">data</th><th>effect-raft</th></tr>
${report.members.map(memberRow)}</table></section>`

const lane = (name: string, content: Html, kind = ""): Html =>
  html`<div class="lane ${kind}"><span title="${name}">${name}</span>${content}</div>`

const percent = (value: number): string => `${value}%`

const memberLane = (member: MemberReport, past: Timeline.Past, range: Timeline.Range): Html =>
  lane(
    member.id,
    html`<svg>${
      Timeline.spansOf(member.id, past, range, member.role !== null).map(({ from, kind, title, to }) => {
        const [begin, end] = [Timeline.placeOf(from, range), Timeline.placeOf(to, range)]
        // So that a short time can be seen.
        const width = Math.max(0.15, end - begin)
        return html`<rect class="${kind}" x="${percent(begin)}" width="${
          percent(width)
        }" y="6" height="18" rx="2"><title>${title}</title></rect>`
      })
    }</svg>`
  )

/** Changes of operators, backups and alarms. */
const marks = ({ past, report }: Content, range: Timeline.Range): Html => {
  const shown = [
    ...past.events.flatMap((event) =>
      event.by === undefined ? [] : [{ at: event.at, kind: "mark", title: Events.sentenceOf(event) }]
    ),
    ...report.alarms.map(({ message, since }) => ({ at: since, kind: "alarm", title: message }))
  ].filter(({ at }) => at >= range.from && at <= range.to)
  return lane(
    "events",
    html`<svg>${
      shown.map(({ at, kind, title }) =>
        html`<circle class="${kind}" cx="${
          percent(Timeline.placeOf(at, range))
        }" cy="15" r="5"><title>${title}</title></circle>`
      )
    }</svg>`
  )
}

/** Entries a second, as a line. */
const rates = ({ commits }: Content, range: Timeline.Range): Html => {
  const speeds = commits.slice(1).map(({ at, commit }, place) => {
    const before = commits[place] ?? { at, commit }
    return { at, speed: Math.max(0, commit - before.commit) / Math.max(1, at - before.at) * 1000 }
  })
  const most = Math.max(1, ...speeds.map(({ speed }) => speed))
  const points = speeds.map(({ at, speed }) =>
    `${(Timeline.placeOf(at, range) * 10).toFixed(1)},${(44 - speed / most * 40).toFixed(1)}`
  )
  const newest = speeds.at(-1)?.speed ?? 0
  return lane(
    `${newest < 10 ? newest.toFixed(1) : Math.round(newest)} entries/s`,
    html`<svg viewBox="0 0 1000 48" preserveAspectRatio="none"><path class="grid" d="M0 44H1000"/>
<polyline class="rate" points="${points.join(" ")}"/></svg>`,
    "rates"
  )
}

const axis = (range: Timeline.Range): Html => {
  const ticks = [
    [0, "3 hours ago", "start"],
    [33.33, "2 hours", "middle"],
    [66.67, "1 hour", "middle"],
    [100, "now", "end"]
  ] as const
  return lane(
    "",
    html`<svg>${
      ticks.map(([place, text, anchor]) =>
        html`<text x="${percent(place)}" y="16" text-anchor="${anchor}">${text}<title>${
          FormatUnits.time(range.from + place / 100 * length)
        }</title></text>`
      )
    }</svg>`
  )
}

const key = html`<div class="key">${
  (["leads", "runs", "stopped", "lost"] as const).map((kind) => {
    const meaning = { leads: "leads", runs: "runs", stopped: "was stopped", lost: "crashed or cut off" }[kind]
    return html`<span><svg><rect class="${kind}" width="14" height="12" rx="2"/></svg>${meaning}</span>`
  })
}<span><svg><circle class="mark" cx="6" cy="6" r="5"/></svg>change or backup</span>
<span><svg><circle class="alarm" cx="6" cy="6" r="5"/></svg>alarm</span></div>`

const alarms = ({ now, report }: Content): Html =>
  report.alarms.length === 0 ?
    html`` :
    html`<h2>Alarms</h2><section class="events"><table>${
      report.alarms.map(({ message, nodes, since }) =>
        html`<tr><td>${timeOf(since, now)}</td><td>${nodes.join(", ")}</td><td>${message}</td></tr>`
      )
    }</table></section><p class="hint">After you have looked at them: <code>effect-raft alarms clear</code></p>`

/** So many events are listed. `effect-raft history` has the others. */
const mostEvents = 12

const events = ({ now, past }: Content): Html => {
  const all = [
    ...past.events.map((event) => ({ at: event.at, text: Events.sentenceOf(event) })),
    ...past.leaders.map((change) => ({ at: change.since, text: Timeline.sentenceOf(change) }))
  ].sort((one, other) => other.at - one.at)
  return html`<h2>What has happened</h2><section class="events"><table>${
    all.slice(0, mostEvents).map(({ at, text }) => html`<tr><td>${timeOf(at, now)}</td><td>${text}</td></tr>`)
  }</table></section>`
}

const backup = ({ now, report: { backup } }: Content): Html =>
  backup === null
    ? html`No backup over the network is known.`
    : html`Last backup ${timeOf(backup.at, now)}${backup.by === null ? "" : ` by ${backup.by}`}.`

export const render = (content: Content): string => {
  const { now, past, report } = content
  const { grade, sentence } = HealthSummary.of(report)
  const range = { from: now - length, to: now }
  const place = report.leader === null ? "" : ` Term ${report.term}, entry ${numberOf(report.commit)}.`
  return html`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${grade === "good" ? "" : "! "}${report.cluster}</title><style>${new Html(css)}</style></head>
<body class="${grade}"><header><h1>${sentence}</h1><p>Cluster ${report.cluster}.${place} ${backup(content)}</p></header>
${alarms(content)}${members(content)}
<h2>Three hours</h2><section>${report.members.map((member) => memberLane(member, past, range))}
${marks(content, range)}${rates(content, range)}${axis(range)}${key}</section>
${events(content)}</body></html>`.markup
}
