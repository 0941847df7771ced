/** The playground page: shows an interactive scenario or a real node's journal, with a diagram and controls. */
import { Describe } from "effect-raft/engine"
import * as Details from "./Details.ts"
import * as Diagram from "./Diagram.ts"
import { button, byId, html } from "./Html.ts"
import { type Lesson, lessons } from "./Lessons.ts"
import * as Replay from "./Replay.ts"
import * as Story from "./Story.ts"

const kinds = ["deliver", "drop", "duplicate"] as const

class Playground {
  readonly #picture = byId("cluster", SVGSVGElement)
  readonly #details = byId("details", HTMLElement)
  readonly #flights = byId("flights", HTMLUListElement)
  readonly #flightsTitle = byId("flights-title", HTMLHeadingElement)
  readonly #transcript = byId("transcript", HTMLPreElement)
  readonly #narration = byId("narration", HTMLParagraphElement)
  readonly #playing = byId("play", HTMLButtonElement)
  readonly #undo = byId("undo", HTMLButtonElement)
  readonly #save = byId("save", HTMLButtonElement)
  readonly #speed = byId("speed", HTMLInputElement)
  readonly #lesson = byId("lesson", HTMLSelectElement)
  readonly #journal = byId("journal", HTMLInputElement)
  #story = Story.bootstrap(3)
  /** The journal being replayed, which replaces the scenario. */
  #replay: Replay.Replay | undefined
  #selected: string | undefined = "n1"
  #dots: Diagram.Dots = new Map()
  #timer: number | undefined

  start(): void {
    this.#offerStories()
    byId("step", HTMLButtonElement).addEventListener("click", () => {
      this.#stop()
      this.#step()
    })
    this.#playing.addEventListener("click", () => this.#timer === undefined ? this.#play() : this.#stop())
    this.#speed.addEventListener("input", () => this.#timer === undefined ? this.#show() : this.#play())
    this.#undo.addEventListener("click", () => this.#back())
    this.#save.addEventListener("click", () => this.#download())
    byId("open", HTMLButtonElement).addEventListener("click", () => this.#journal.click())
    this.#journal.addEventListener("change", () => void this.#open())
    this.#picture.addEventListener("click", ({ target }) => this.#click(target))
    this.#picture.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" && event.key !== " ") return
      event.preventDefault()
      this.#click(event.target)
    })
    this.#show()
  }

  /** The duration of a message animation, in milliseconds. */
  get #pace(): number {
    return 1600 / 2 ** Number(this.#speed.value)
  }

  #show(): void {
    document.documentElement.style.setProperty("--pace", `${this.#pace}ms`)
    this.#save.disabled = this.#replay !== undefined
    this.#undo.textContent = this.#replay === undefined ? "Undo" : "Back"
    this.#flightsTitle.textContent = this.#replay === undefined ? "In flight" : "Go to"
    if (this.#replay === undefined) this.#showStory()
    else this.#showReplay(this.#replay)
  }

  #setStory(story: Story.Story): void {
    this.#story = story
    this.#show()
  }

  #showStory(): void {
    const { remaining, cluster, text } = this.#story
    this.#dots = Diagram.render(this.#picture, Story.sceneOf(cluster), this.#selected)
    Details.render(this.#details, cluster, this.#selected, (command) => this.#setStory(Story.act(this.#story, command)))
    this.#flights.replaceChildren(...cluster.flights.map((flight) => {
      const which = Story.deliveryOf(cluster, flight)
      const choices = kinds.map((kind) =>
        button(kind, () => this.#setStory(Story.act(this.#story, `${kind} ${which}`)), {
          "aria-label": `${kind} ${which}`
        })
      )
      const line = `${flight.message.from} → ${flight.to} ${Describe.message(flight.message)}`
      return html("li", {}, html("span", { title: line }, line), html("span", { class: "group" }, ...choices))
    }))
    if (cluster.flights.length === 0) this.#flights.append(html("li", {}, "No messages in flight."))
    this.#transcript.textContent = text
    this.#transcript.scrollTop = this.#transcript.scrollHeight
    const error = Story.outcome(this.#story).find((line) => line.startsWith("✗"))
    this.#narration.textContent = error?.slice(2) ?? (Story.narration(this.#story) ||
      (remaining.length > 0 ? "" : "Step delivers the oldest message, or fires the earliest timer."))
  }

  #showReplay(replay: Replay.Replay): void {
    const scene = Replay.sceneOf(replay)
    this.#dots = Diagram.render(this.#picture, scene, this.#selected)
    Details.show(this.#details, scene.nodes.find(({ id }) => id === this.#selected), scene.now)
    const last = replay.turns.length - 1
    const slider = html("input", {
      type: "range",
      min: 0,
      max: last,
      value: replay.position,
      "aria-label": "Journal step"
    })
    slider.addEventListener("input", () => this.#goTo(Replay.goTo(replay, Number(slider.value))))
    const next = button("Next change of role, term, leader or members", () => this.#goTo(Replay.nextChange(replay)))
    const hadFocus = this.#flights.querySelector("input:focus") !== null
    this.#flights.replaceChildren(html("li", {}, slider), html("li", {}, next))
    if (hadFocus) slider.focus()
    this.#transcript.textContent = Replay.transcript(replay).join("\n")
    this.#transcript.scrollTop = 0
    this.#narration.textContent = Replay.caption(replay)
  }

  #goTo(replay: Replay.Replay): void {
    this.#replay = replay
    this.#show()
  }

  /** Advances the open journal or lesson. If neither is open, delivers the oldest message or fires the next timer. */
  #step(): void {
    if (this.#replay !== undefined) {
      if (this.#replay.position === this.#replay.turns.length - 1) this.#stop()
      return this.#goTo(Replay.goTo(this.#replay, this.#replay.position + 1))
    }
    const before = this.#story
    if (before.remaining.length > 0) return this.#setStory(Story.advance(before))
    const next = Story.nextOf(before.cluster)
    if (next === undefined) return this.#stop()
    if (next.flight === undefined) return this.#setStory(Story.act(before, next.command))
    Diagram.travel(this.#dots, next.flight, Story.sceneOf(before.cluster))
    // The user may have acted during the animation.
    setTimeout(() => {
      if (this.#story === before && this.#replay === undefined) this.#setStory(Story.act(before, next.command))
    }, this.#pace)
  }

  #back(): void {
    this.#stop()
    if (this.#replay === undefined) this.#setStory(Story.undo(this.#story))
    else this.#goTo(Replay.goTo(this.#replay, this.#replay.position - 1))
  }

  #stop(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
    this.#playing.setAttribute("aria-pressed", "false")
    this.#playing.textContent = "Play"
  }

  #play(): void {
    clearInterval(this.#timer)
    this.#timer = setInterval(() => this.#step(), this.#pace * 1.3)
    this.#playing.setAttribute("aria-pressed", "true")
    this.#playing.textContent = "Pause"
    this.#step()
  }

  /** Selects a node, or cuts or heals a link. */
  #click(target: EventTarget | null): void {
    if (!(target instanceof Element)) return
    const [one, other] = target.getAttribute("data-link")?.split(" ") ?? []
    if (one !== undefined && other !== undefined && this.#replay === undefined) {
      return this.#setStory(Story.act(this.#story, Details.switchLink(this.#story.cluster, one, other)))
    }
    const id = target.closest("[data-node]")?.getAttribute("data-node") ?? undefined
    if (id === undefined) return
    this.#selected = id
    this.#show()
    this.#picture.querySelector<SVGGElement>(`[data-node="${CSS.escape(id)}"]`)?.focus()
  }

  async #open(): Promise<void> {
    const file = this.#journal.files?.[0]
    if (file === undefined) return
    this.#stop()
    const replay = Replay.open(await file.text())
    // Allows the same file to be opened again.
    this.#journal.value = ""
    if (typeof replay === "string") {
      this.#narration.textContent = `${file.name} cannot be replayed: ${replay}.`
      return
    }
    this.#selected = Replay.turnOf(replay).after.id
    this.#goTo(replay)
  }

  /** Downloads the scenario as a script. */
  #download(): void {
    const url = URL.createObjectURL(new Blob([`${this.#story.text}\n`], { type: "text/plain" }))
    html("a", { href: url, download: "story.txt" }).click()
    URL.revokeObjectURL(url)
  }

  #offerStories(): void {
    const nameOf = ({ title, topic }: Lesson) => `${topic}/${title}`
    const newClusters = [3, 4, 5, 6, 7].map((count) => html("option", { value: count }, `${count} new nodes`))
    const topics = [...Map.groupBy(lessons, ({ topic }) => topic)].map(([topic, ofTopic]) =>
      html("optgroup", { label: topic }, ...ofTopic.map((each) => html("option", { value: nameOf(each) }, each.title)))
    )
    this.#lesson.append(...newClusters, ...topics)
    this.#lesson.addEventListener("change", () => {
      this.#stop()
      const chosen = lessons.find((each) => nameOf(each) === this.#lesson.value)
      const next = chosen === undefined ? Story.bootstrap(Number(this.#lesson.value)) : Story.startLesson(chosen.script)
      this.#replay = undefined
      this.#selected = next.cluster.nodes.keys().next().value
      this.#setStory(next)
    })
  }
}

new Playground().start()
