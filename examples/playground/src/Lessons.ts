/** The engine's golden test scripts, offered as lessons. */
const scripts: Readonly<Record<string, string>> = import.meta.glob("../../../packages/raft/test/scripts/*/*.txt", {
  query: "?raw",
  import: "default",
  eager: true
})

export interface Lesson {
  /** The topic and the title, such as `elections/first election`. */
  readonly name: string
  readonly title: string
  readonly script: string
}

/** A section of the menu. */
export interface Topic {
  readonly title: string
  readonly lessons: ReadonlyArray<Lesson>
}

/** The scenarios of the page "Raft by this code", in its order, with their titles. */
const teachingOrder = new Map([
  ["elections/first election", "The first election"],
  ["elections/vote is durable first", "A vote is durable before it is sent"],
  ["elections/later term wins", "The later term wins, not the longer log"],
  ["replication/lost messages", "Lost messages"],
  ["replication/one round per divergence", "One round trip per log conflict"],
  ["replication/figure 8", "Figure 8"],
  ["outcomes/partially committed batch", "A partially committed batch"],
  ["reads/isolated leader", "An isolated leader serves no reads"],
  ["membership/joint commit needs old voters", "Joint consensus"],
  ["snapshots/sent in chunks", "A snapshot for a lagging follower"]
])

const all = Object.entries(scripts).map(([path, script]) => {
  const [topic = "", title = ""] = path.replace(/\.txt$/, "").replaceAll("-", " ").split("/").slice(-2)
  return { name: `${topic}/${title}`, topic, title, script }
}).sort((left, right) => left.name.localeCompare(right.name))

/** The lessons for a newcomer. */
export const course: Topic = {
  title: "Start here",
  lessons: [...teachingOrder].flatMap(([name, title], position) =>
    all.filter((lesson) => lesson.name === name).map(({ script }) => ({
      name,
      title: `${position + 1}. ${title}`,
      script
    }))
  )
}

/** The other lessons, in alphabetical order. */
export const topics: ReadonlyArray<Topic> = Array.from(
  Map.groupBy(all.filter(({ name }) => !teachingOrder.has(name)), ({ topic }) => topic),
  ([title, lessons]) => ({ title, lessons })
)

export const find = (name: string): Lesson | undefined => all.find((lesson) => lesson.name === name)
