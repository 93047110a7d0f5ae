//! The topology as a list: all nodes below each other. Lines run beside the boxes, on the left those of clients and
//! proxies, on the right replication, the connections to the DCS, and `needs`.

use super::super::svg::{Svg, to_f64};
use super::legend::Legend;
use super::{NodeBox, View, boxes, needs};

const WIDEST: f64 = 520.0;
const TOP: f64 = 8.0;
/// The distance between two lines beside the boxes.
const TRACK: f64 = 11.0;
const BETWEEN: f64 = 12.0;
/// The additional distance between different kinds of nodes.
const APART: f64 = 12.0;

/// One kind of node: the vertical centres of their boxes, and their height.
struct Group<'v> {
    nodes: &'v [NodeBox],
    centers: Vec<f64>,
    height: f64,
}

impl<'v> Group<'v> {
    fn new(nodes: &'v [NodeBox], top: f64, width: f64) -> (Group<'v>, f64) {
        let height = boxes::height(nodes, width);
        let center = |place: usize| top + height / 2.0 + to_f64(place) * (height + BETWEEN);
        let centers: Vec<f64> = (0..nodes.len()).map(center).collect();
        let next = centers.last().map_or(top, |last| last + height / 2.0 + BETWEEN + APART);
        (Group { nodes, centers, height }, next)
    }
}

/// The vertical lines on one side of the boxes.
struct Side {
    /// The edge of the boxes.
    edge: f64,
    /// The direction away from the boxes: −1 for the left side, 1 for the right side.
    away: f64,
}

impl Side {
    /// The x coordinate of a line; line 0 is the nearest one.
    fn track(&self, number: usize) -> f64 {
        self.edge + self.away * TRACK * (to_f64(number) + 1.0)
    }

    /// A line that leaves a box at `from`, runs along the boxes, and ends with an arrow in the box at `to`.
    fn connect(&self, svg: &mut Svg, class: &str, number: usize, (from, to): (f64, f64)) {
        let x = self.track(number);
        svg.polyline(class, &[(self.edge, from), (x, from), (x, to)], false);
        svg.arrow(class, (x, to), (self.edge, to));
    }
}

/// Draws the topology as a list.
pub fn draw(view: &View, width: f64) -> Svg {
    let width = width.min(WIDEST);
    let upstreams: Vec<usize> = (0..view.databases.len())
        .filter(|node| view.replication.iter().any(|(upstream, _)| upstream == node))
        .collect();
    // The client's line is the outermost one, so that it crosses the others only where it ends.
    let pooled = view.proxies.len();
    let unproxied = pooled + usize::from(!view.pooled.is_empty());
    let outermost = unproxied + view.unproxied.len();
    let left = Side { edge: if view.has_client() { TRACK * (to_f64(outermost) + 2.0) } else { 4.0 }, away: -1.0 };
    // Each node that needs others has one line.
    let mut needing: Vec<&String> = view.needs.iter().map(|(from, _)| from).collect();
    needing.dedup();
    let right = Side { edge: width - TRACK * (to_f64(upstreams.len() + needing.len()) + 2.0), away: 1.0 };
    let room = right.edge - left.edge;

    let ordered = needs::tiers(view).concat();
    let (services, top) = Group::new(&ordered, TOP, room);
    let client = top + boxes::CLIENT / 2.0;
    let next = if view.has_client() { top + boxes::CLIENT + BETWEEN + APART } else { top };
    let is_proxy_first = !view.inner_poolers.is_empty();
    let (upper, next) = Group::new(if is_proxy_first { &view.proxies } else { &view.poolers }, next, room);
    let (lower, next) = Group::new(if is_proxy_first { &view.poolers } else { &view.proxies }, next, room);
    let (poolers, proxies) = if is_proxy_first { (lower, upper) } else { (upper, lower) };
    let (databases, next) = Group::new(&view.databases, next, room);
    let (stores, next) = Group::new(&view.stores, next, room);
    let legend = Legend::of(view, width - 8.0);
    let mut svg = Svg::new(width, next + legend.height() + 4.0, &view.title);

    let outer = (0..view.poolers.len()).filter(|place| !view.inner_poolers.contains(place));
    let entered = outer.map(|place| poolers.centers[place]).chain(view.entered().map(|place| proxies.centers[place]));
    for center in entered.chain(view.direct.iter().map(|place| databases.centers[*place])) {
        left.connect(&mut svg, "lr-flow", outermost, (client, center - 12.0));
    }
    for (pooler, proxy) in &view.pooled {
        left.connect(&mut svg, "lr-flow", pooled, (poolers.centers[*pooler] + 12.0, proxies.centers[*proxy] - 6.0));
    }
    for (track, (pooler, node)) in (unproxied..).zip(&view.unproxied) {
        left.connect(&mut svg, "lr-flow", track, (poolers.centers[*pooler] + 12.0, databases.centers[*node] + 18.0));
    }
    let lines = view.checks().map(|pair| ("lr-check", pair));
    for (class, (proxy, node)) in lines.chain(view.sessions.iter().map(|pair| ("lr-flow", *pair))) {
        let spread = (to_f64(proxy) - to_f64(view.proxies.len() - 1) / 2.0) * 12.0;
        let ends = (proxies.centers[proxy] + 12.0, databases.centers[node] + spread);
        left.connect(&mut svg, class, proxy, ends);
    }
    for (proxy, pooler) in &view.pooled_sessions {
        left.connect(&mut svg, "lr-flow", *proxy, (proxies.centers[*proxy] + 12.0, poolers.centers[*pooler] - 6.0));
    }
    for (outer, inner) in &view.chained {
        left.connect(&mut svg, "lr-flow", *outer, (proxies.centers[*outer] + 12.0, proxies.centers[*inner] - 6.0));
    }
    for (upstream, standby) in &view.replication {
        let number = upstreams.iter().position(|known| known == upstream).unwrap_or(0);
        let ends = (databases.centers[*upstream] - 6.0, databases.centers[*standby] - 18.0);
        right.connect(&mut svg, "lr-wal", number, ends);
    }
    dcs(&mut svg, &right, upstreams.len(), (&databases, &stores));
    let groups = [&services, &poolers, &proxies, &databases, &stores];
    let center = |name: &str| {
        let mut all = groups.iter().flat_map(|group| group.nodes.iter().zip(&group.centers));
        all.find(|(node, _)| node.is_of(name)).map(|(_, center)| *center)
    };
    for (from, to) in &view.needs {
        let number = upstreams.len() + 1 + needing.iter().position(|known| *known == from).unwrap_or(0);
        if let Some((from, to)) = center(from).zip(center(to)) {
            right.connect(&mut svg, "lr-needs", number, (from + 26.0, to - 29.0));
        }
    }

    if view.has_client() {
        boxes::client(&mut svg, &view.client, (f64::midpoint(left.edge, right.edge), top), room);
    }
    for group in groups {
        for (node, center) in group.nodes.iter().zip(&group.centers) {
            boxes::node(&mut svg, node, (left.edge, center - group.height / 2.0), (room, group.height));
        }
    }
    legend.draw(&mut svg, (4.0, next));
    svg
}

/// One line along all databases and DCS nodes, because each database is connected to each of them.
fn dcs(svg: &mut Svg, side: &Side, number: usize, (databases, stores): (&Group<'_>, &Group<'_>)) {
    let (Some(first), Some(last)) = (databases.centers.first(), stores.centers.last()) else { return };
    let x = side.track(number);
    svg.line("lr-dcs", (x, first + 14.0), (x, *last));
    for center in &databases.centers {
        svg.line("lr-dcs", (side.edge, center + 14.0), (x, center + 14.0));
    }
    for center in &stores.centers {
        svg.arrow("lr-dcs", (x, *center), (side.edge, *center));
    }
}
