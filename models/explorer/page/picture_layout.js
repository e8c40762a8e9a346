// The geometry of the picture: the servers stand on an ellipse, and the client to their left.
//
// A layout is computed for the available width, so text keeps its size on a phone.

/**
 * @typedef {{ x: number, y: number }} Point
 * @typedef {(part: number) => Point} Route A path, from 0 at its start to 1 at its end.
 */

/** The width below which the nodes are smaller, and the client moves into the corner. */
const NARROW = 480;

const MAX_WIDTH = 640;

/** The space around a node for its timer. */
const MARGIN = 12;

/** The sizes for up to a number of servers. Below its minimum width, a picture is scaled down. */
const SIZES = [
  { servers: 3, minWidth: 330, height: 256, narrowHeight: 204 },
  { servers: 5, minWidth: 350, height: 300, narrowHeight: 280 },
  { servers: 8, minWidth: 364, height: 370, narrowHeight: 370 },
];

/** The most servers that a picture has room for. No configuration has more members. */
export const MAX_SERVERS = SIZES[SIZES.length - 1].servers;

/** How far a route of the client may bend to avoid other servers, in order of preference. */
const BENDS = [0, 20, -20, 40, -40, 60, -60, 80, -80];

/** @type {(one: Point, other: Point) => number} */
export const distance = (one, other) => Math.hypot(other.x - one.x, other.y - one.y);

/**
 * Returns the direction of a route at a part of it, in degrees.
 * @param {Route} route
 * @param {number} part
 */
export function direction(route, part) {
  const here = route(part);
  const ahead = route(part + 0.01);
  return (Math.atan2(ahead.y - here.y, ahead.x - here.x) * 180) / Math.PI;
}

/**
 * Returns enough points between two parts of a route for a curve to look smooth.
 * @param {Route} route
 */
export function sample(route, start = 0, end = 1) {
  const segments = 20;
  return Array.from({ length: segments + 1 }, (_, place) => route(start + ((end - start) * place) / segments));
}

/** @type {(point: Point) => string} */
export const translation = ({ x, y }) => `translate(${x} ${y})`;

/**
 * Returns a route that keeps to the right of the straight line between two points.
 * @param {Point} start
 * @param {Point} end
 * @param {(part: number) => number} offset The distance from that line.
 * @returns {Route}
 */
function routeBetween(start, end, offset) {
  const across = end.x - start.x;
  const down = end.y - start.y;
  return (part) => {
    const aside = offset(part) / distance(start, end);
    return { x: start.x + across * part - down * aside, y: start.y + down * part + across * aside };
  };
}

/**
 * Scales numbers so that they fill a range. Equal numbers end up in its middle.
 * @param {number[]} values
 * @param {number} start
 * @param {number} end
 */
function stretch(values, start, end) {
  const least = Math.min(...values);
  const extent = Math.max(...values) - least;
  return values.map((value) => start + (end - start) * (extent < 1e-9 ? 0.5 : (value - least) / extent));
}

export class Layout {
  /**
   * @param {string[]} ids At most `MAX_SERVERS` servers.
   * @param {number} available The width in pixels.
   */
  constructor(ids, available) {
    const size = SIZES.filter(({ servers }) => ids.length <= servers)[0];
    this.ids = ids;
    this.width = Math.max(size.minWidth, Math.min(available, MAX_WIDTH));
    const isNarrow = this.width < NARROW;
    this.height = isNarrow ? size.narrowHeight : size.height;
    this.radius = isNarrow || ids.length > 5 ? 31 : 38;
    this.client = isNarrow ? { x: 38, y: 20 } : { x: 54, y: 50 };

    // The first server is at the top, and the others follow clockwise. A pair stands side by side.
    const first = ids.length === 2 ? -Math.PI / 2 : 0;
    const angles = ids.map((_, place) => first + (2 * Math.PI * place) / ids.length);
    const inset = this.radius + MARGIN;
    const xs = stretch(angles.map(Math.sin), inset + (isNarrow ? 10 : 90), this.width - inset - (isNarrow ? 0 : 24));
    const top = ids.length === 2 ? this.height / 2 : inset;
    const ys = stretch(angles.map((angle) => -Math.cos(angle)), top, this.height - inset);
    this.centres = xs.map((x, place) => ({ x, y: ys[place] }));
  }

  /** @param {string} id */
  centre(id) {
    return this.centres[this.ids.indexOf(id)];
  }

  /**
   * Returns the route between two servers. An offset separates the two directions of a link.
   * @param {string} from
   * @param {string} to
   */
  route(from, to, offset = 0) {
    return routeBetween(this.centre(from), this.centre(to), () => offset);
  }

  /**
   * Returns the part of a route at which a cut is marked. That is the middle, except between
   * opposite servers, whose links all cross there.
   * @param {string} from
   * @param {string} to
   */
  cutPart(from, to) {
    const apart = this.ids.indexOf(to) - this.ids.indexOf(from);
    const areOpposite = this.ids.length > 2 && 2 * Math.abs(apart) === this.ids.length;
    return areOpposite ? 0.5 + 0.1 * Math.sign(apart) : 0.5;
  }

  /**
   * Returns the route from the client to a server, which avoids the other servers if it can.
   * @param {string} id
   */
  clientRoute(id) {
    const end = this.centre(id);
    const others = this.centres.filter((centre) => centre !== end);
    const isFree = (/** @type {Point} */ point) => Math.min(point.x, point.y) > MARGIN
      && others.every((centre) => distance(centre, point) > this.radius + MARGIN / 2);
    const routes = BENDS.map((bend) => routeBetween(this.client, end, (part) => 4 * bend * part * (1 - part)));
    return routes.find((route) => sample(route).every(isFree)) ?? routes[0];
  }
}
