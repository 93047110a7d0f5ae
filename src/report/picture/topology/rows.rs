//! The topology in rows: the services at the top, then the client, the poolers, the proxies, the databases and the DCS.

use super::super::svg::{Svg, to_f64};
use super::legend::Legend;
use super::needs::{self, Band};
use super::{NodeBox, View, boxes};

const WIDEST: f64 = 284.0;
/// The smallest distance between two boxes of a row; an arrow must fit in it.
const BETWEEN: f64 = 36.0;
const TOP: f64 = 8.0;
/// The space below the client, and below each row.
const BELOW_CLIENT: f64 = 40.0;
const BELOW: f64 = 74.0;
const BELOW_SERVICES: f64 = 52.0;
const CLIENT_WIDTH: f64 = 150.0;

/// Whether the boxes of each row fit side by side, and no line has to skip a row.
pub fn fits(view: &View, width: f64) -> bool {
    if !view.unproxied.is_empty() || !view.inner_poolers.is_empty() || !view.chained.is_empty() {
        return false;
    }
    let tiers = needs::tiers(view);
    [&view.poolers, &view.proxies, &view.databases, &view.stores].into_iter().chain(&tiers).all(|nodes| {
        let room = box_width(nodes.len(), width);
        nodes.iter().all(|node| boxes::least_width(node) <= room)
    })
}

fn box_width(count: usize, width: f64) -> f64 {
    WIDEST.min(width / to_f64(count.max(1)) - BETWEEN)
}

/// A row of boxes.
struct Row<'v> {
    nodes: &'v [NodeBox],
    centers: Vec<f64>,
    top: f64,
    size: (f64, f64),
}

impl<'v> Row<'v> {
    fn new(nodes: &'v [NodeBox], top: f64, width: f64) -> Row<'v> {
        let count = nodes.len();
        let centers = (0..count).map(|place| width * (to_f64(place) + 0.5) / to_f64(count)).collect();
        let size = box_width(count, width);
        Row { nodes, centers, top, size: (size, boxes::height(nodes, size)) }
    }

    fn bottom(&self) -> f64 {
        self.top + self.size.1
    }

    /// The top of the next row.
    fn next(&self) -> f64 {
        if self.nodes.is_empty() { self.top } else { self.bottom() + BELOW }
    }

    /// Where a line to or from another row meets the box at `place`: slightly towards its other end, and apart from the
    /// lines of the other row's nodes.
    fn port(&self, place: usize, other: &Row<'_>, end: usize) -> f64 {
        let (center, reach) = (self.centers[place], self.size.0 / 2.0 - 20.0);
        let towards = (other.centers[end] - center) / 8.0;
        let apart = (to_f64(end) - to_f64(other.nodes.len() - 1) / 2.0) * 22.0;
        center + (towards + apart).clamp(-reach, reach)
    }

    fn band(&self) -> Band<'v> {
        let (top, bottom) = (self.top, self.bottom());
        Band { nodes: self.nodes, centers: self.centers.clone(), box_width: self.size.0, top, bottom }
    }

    fn draw(&self, svg: &mut Svg) {
        for (node, center) in self.nodes.iter().zip(&self.centers) {
            boxes::node(svg, node, (center - self.size.0 / 2.0, self.top), self.size);
        }
    }
}

/// Draws the topology in rows.
pub fn draw(view: &View, width: f64) -> Svg {
    let (tiers, mut services, mut top) = (needs::tiers(view), Vec::new(), TOP);
    for tier in &tiers {
        let row = Row::new(tier, top, width);
        top = row.bottom() + BELOW_SERVICES;
        services.push(row);
    }
    let below_client = if view.has_client() { top + boxes::CLIENT + BELOW_CLIENT } else { top };
    let poolers = Row::new(&view.poolers, below_client, width);
    let proxies = Row::new(&view.proxies, poolers.next(), width);
    let databases = Row::new(&view.databases, proxies.next(), width);
    let stores = Row::new(&view.stores, databases.next(), width);
    let legend = Legend::of(view, width - 16.0);
    let rows: Vec<&Row<'_>> = services.iter().chain([&poolers, &proxies, &databases, &stores]).collect();
    let mut bands: Vec<Band<'_>> = rows.iter().filter(|row| !row.nodes.is_empty()).map(|row| row.band()).collect();
    let legend_top = bands.last().map_or(top, |band| band.bottom) + 18.0;
    let mut svg = Svg::new(width, legend_top + legend.height() + 4.0, &view.title);

    let client = (width / 2.0, top + boxes::CLIENT);
    for (row, place) in entries(view, (&poolers, &proxies, &databases)) {
        svg.arrow("lr-flow", client, (row.centers[place], row.top));
    }
    for (pooler, proxy) in &view.pooled {
        let (from, to) = (poolers.port(*pooler, &proxies, *proxy), proxies.port(*proxy, &poolers, *pooler));
        svg.arrow("lr-flow", (from, poolers.bottom()), (to, proxies.top));
    }
    let lines = view.checks().map(|pair| ("lr-check", pair));
    for (class, (proxy, node)) in lines.chain(view.sessions.iter().map(|pair| ("lr-flow", *pair))) {
        let (from, to) = (proxies.port(proxy, &databases, node), databases.port(node, &proxies, proxy));
        svg.arrow(class, (from, proxies.bottom()), (to, databases.top));
    }
    for (upstream, standby) in &view.replication {
        replicate(&mut svg, &databases, *upstream, *standby);
    }
    for store in 0..view.stores.len() {
        for node in 0..view.databases.len() {
            let (from, to) = (databases.port(node, &stores, store), stores.port(store, &databases, node));
            svg.arrow("lr-dcs", (from, databases.bottom()), (to, stores.top));
        }
    }
    if view.has_client() {
        let (centers, box_width) = (vec![client.0], boxes::client_width(&view.client, CLIENT_WIDTH));
        bands.insert(services.len(), Band { nodes: &[], centers, box_width, top, bottom: client.1 });
        boxes::client(&mut svg, &view.client, (client.0, top), CLIENT_WIDTH);
    }
    needs::draw(&mut svg, view, &bands);
    rows.into_iter().for_each(|row| row.draw(&mut svg));
    legend.draw(&mut svg, (8.0, legend_top));
    svg
}

/// The boxes that clients reach themselves: the poolers, the proxies without a pooler, and without a proxy the databases.
fn entries<'r, 'v>(
    view: &View,
    (poolers, proxies, databases): (&'r Row<'v>, &'r Row<'v>, &'r Row<'v>),
) -> impl Iterator<Item = (&'r Row<'v>, usize)> {
    let of = |row, places: Vec<usize>| places.into_iter().map(move |place| (row, place));
    let all = (0..view.poolers.len()).collect();
    of(poolers, all).chain(of(proxies, view.entered().collect())).chain(of(databases, view.direct.clone()))
}

/// An arrow between neighbours, or below the boxes between them.
fn replicate(svg: &mut Svg, row: &Row<'_>, upstream: usize, standby: usize) {
    let steps = upstream.abs_diff(standby);
    let direction = if standby > upstream { 1.0 } else { -1.0 };
    let (from, to) = (row.centers[upstream], row.centers[standby]);
    if steps == 1 {
        let (half, y) = (row.size.0 / 2.0, row.top + row.size.1 / 2.0);
        svg.arrow("lr-wal", (from + direction * half, y), (to - direction * half, y));
        return;
    }
    let low = row.bottom() + 8.0 + 7.0 * to_f64(steps);
    let (leaves, arrives) = (from + direction * row.size.0 * 0.4, to - direction * row.size.0 * 0.4);
    svg.polyline("lr-wal", &[(leaves, row.bottom()), (leaves, low), (arrives, low)], false);
    svg.arrow("lr-wal", (arrives, low), (arrives, row.bottom()));
}
