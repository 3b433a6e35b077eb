// Shows status.json. Text from the node enters the page as text nodes only, never as markup.
'use strict';

const REFRESH_MS = 2000;
const TIMEOUT_MS = 5000;
const SOON_S = 14 * 86400;
const SEVERITIES = ['critical', 'warning', 'note'];
const NONE = '–';

// element('li.card.warning', child, ...): children are elements or text; those that are false are left out.
function element(selector, ...children) {
	const [tag, ...classes] = selector.split('.');
	const made = document.createElement(tag);
	made.classList.add(...classes);
	made.append(...children.filter(child => child !== false));
	return made;
}

function svgElement(tag, attributes, ...children) {
	const made = document.createElementNS('http://www.w3.org/2000/svg', tag);
	for (const [name, value] of Object.entries(attributes))
		made.setAttribute(name, value);
	made.append(...children);
	return made;
}

// Parts that have not changed stay, so that a command can be selected and copied while the page refreshes.
function show(id, ...children) {
	const place = document.getElementById(id);
	if (children.length !== place.childNodes.length || children.some((child, i) => !child.isEqualNode(place.childNodes[i])))
		place.replaceChildren(...children);
}

const badge = (tone, text) => element(`span.badge.${tone}`, text);
const withCode = text => text.split('`').map((part, i) => i % 2 ? element('code', part) : part);
const row = (tag, cells) => element('tr', ...cells.map(cell => element(tag, ...[cell].flat())));
const table = (titles, rows) => element('table', row('th', titles), ...rows.map(cells => row('td', cells)));

// ---- numbers

const rounded = number => number.toLocaleString('en', { maximumFractionDigits: number < 10 ? 1 : 0 });
const counted = (count, noun) => `${rounded(count)} ${noun}${count === 1 ? '' : 's'}`;

function scaled(value, units) {
	const [size, unit] = units.find(([size]) => value >= size) ?? units.at(-1);
	return `${rounded(value / size)} ${unit}`;
}

const formatRate = milli => `${rounded(milli / 1000)}/s`;
const formatLatency = us => scaled(us, [[1e6, 's'], [1e3, 'ms'], [1, 'µs']]);
const formatBytes = bytes => scaled(bytes, [[2 ** 40, 'TiB'], [2 ** 30, 'GiB'], [2 ** 20, 'MiB']]);
const formatTime = ms => new Date(ms).toLocaleString('en-GB', { month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit', second: '2-digit' });
const formatMinute = ms => new Date(ms).toLocaleString('en-GB', { month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit' });

function formatSpan(seconds) {
	const [size, unit] = [[365 * 86400, 'years'], [86400, 'days'], [3600, 'h']].find(([size]) => seconds >= 2 * size) ?? [60, 'min'];
	return seconds < 60 ? '<1 min' : `${Math.round(seconds / size)} ${unit}`;
}

// ---- members

const isWitness = member => member.duty === 'witness';

// Points below 0 are not known, and leave a gap.
function findRuns(points) {
	const runs = [];
	points.forEach((value, x) => {
		if (value < 0)
			return;
		if (!(points[x - 1] >= 0))
			runs.push([]);
		runs.at(-1).push([x, value]);
	});
	return runs;
}

// All members' plots of one quantity have the same scale.
function drawPlot(title, members, member, quantity, format) {
	const points = member[quantity];
	const top = Math.max(10, ...members.flatMap(other => other[quantity]));
	const text = value => value < 0 ? NONE : format(value);
	const peak = `peak ${text(Math.max(...points))}`;
	const paths = findRuns(points).flatMap(run => {
		const line = `M${run.map(([x, value]) => `${x} ${(100 - 96 * value / top).toFixed(1)}`).join('L')}h.3`;
		return [svgElement('path', { class: 'area', d: `${line}V100H${run[0][0]}z` }), svgElement('path', { class: 'line', d: line })];
	});
	return element('figure', element('figcaption', element('small', title), element('b', text(points.at(-1)))),
		svgElement('svg', { viewBox: `0 0 ${points.length} 100`, preserveAspectRatio: 'none', role: 'img', 'aria-label': `${title}, ${peak}` }, ...paths),
		element('small', peak));
}

function describeMember({ address, version, vitals, heard_ms_ago }) {
	const identity = [address, `version ${version}`].filter(Boolean).join(' · ');
	if (!vitals)
		return [identity, heard_ms_ago < 0 ? 'not heard since this node started' : `last heard ${formatSpan(heard_ms_ago / 1000)} ago`];
	return [identity, `up ${formatSpan(vitals.uptime_s)} · ${counted(vitals.connections, 'connection')}`,
		`log index ${rounded(vitals.applied)} · ${formatBytes(vitals.disk_free)} free`];
}

function drawMember(member, members) {
	const tone = { serving: 'ok', running: 'ok', connected: 'note', starting: 'warning', stopping: 'warning', isolated: 'warning' }[member.state] ?? 'critical';
	return element('article.card.member',
		element('div',
			element('h3', member.name, badge(tone, member.state), badge('note', member.role),
				member.duty !== 'active' && badge(isWitness(member) ? 'note' : 'warning', member.duty)),
			element('p', ...describeMember(member).map(line => element('small', line)))),
		...isWitness(member) ? [element('p.witness', 'Votes and stores the log. Has no token, and serves no applications.')] : [
			drawPlot('Requests', members, member, 'requests_milli', formatRate),
			drawPlot('Latency p99', members, member, 'latency_us', formatLatency),
		],
		drawPlot('Lag, entries', members, member, 'lag', rounded));
}

function drawInvited({ name, address }) {
	return element('article.card.member',
		element('div', element('h3', name, badge('note', 'invited')), element('p', element('small', `${address} · has not joined yet`))));
}

// ---- tables and lists

function tokenCells({ name, protection, resident, vitals }) {
	if (!vitals?.token_serial && !vitals?.token_label)
		return [name, NONE, protection || NONE, NONE];
	return [name, [vitals.token_label, element('small', `${vitals.token_model} · ${vitals.token_serial}`), resident && element('small', `Holds ${resident}`)],
		protection || NONE, `${Math.min(100, Math.round(vitals.token_permille / 10))}%`];
}

function drawSpares(spares) {
	if (!spares.length)
		return element('p', 'None.');
	return table(['Name', 'Token', 'Enrolled', 'Last check'],
		spares.map(({ name, label, serial, enrolled, needs_enrolment, passed }) =>
			[name, [label || NONE, element('small', serial)], needs_enrolment ? 'old domain' : enrolled, passed || 'never']));
}

function expiryCell(seconds) {
	if (seconds === undefined)
		return NONE;
	if (seconds < 0)
		return badge('critical', 'expired');
	return seconds < SOON_S ? badge('warning', `in ${formatSpan(seconds)}`) : `in ${formatSpan(seconds)}`;
}

function drawSlots({ slots, slot_count }) {
	if (!slot_count)
		return element('p', ...withCode('None yet. `craton slot create --label NAME` makes one.'));
	const rows = slots.map(slot => [slot.id, slot.restricted ? element('small', 'hidden by its access list') : slot.label, slot.has_pin ? 'set' : 'not set']);
	return element('div', table(['Id', 'Label', 'User PIN'], rows),
		slot_count > slots.length && element('p', ...withCode(`${slot_count - slots.length} more: \`craton slot list\``)));
}

function drawEvent({ wall_ms, level, text }) {
	const [, name, facts] = text.match(/^(.*?)( \w+=.*|)$/s);
	return element('li', element('time', formatTime(wall_ms)), badge(level, level), element('p', name, element('small', facts)));
}

// Times are in minutes, so that the card stays the same from one refresh to the next.
function drawFinding({ severity, what, remedy, age_ms, may_be_older }, wall_ms) {
	const [, title, reason] = what.match(/^((?:Node \S+: )?.*?)(: .*|)$/s);
	const since = `since ${may_be_older ? 'at least ' : ''}${formatMinute(wall_ms - age_ms)} (${formatSpan(age_ms / 1000)})`;
	return element('li.card', element('p', badge(severity, severity), ' ', element('b', title), reason, ' ', element('time', since)),
		element('p', ...withCode(remedy)));
}

// ---- the page

function showVerdict(tone, headline, ...details) {
	show('verdict', element(`div.${tone}`, element('h1', headline), element('p', ...details)));
	document.title = `${headline} · Craton HA`;
}

function summarize({ members, voters, voters_working, objects, resident_keys, backup_ms, wall_ms, grace }) {
	const servers = members.filter(member => !isWitness(member));
	const [serving, isolated, unknown] = ['serving', 'isolated', 'connected'].map(state => servers.filter(member => member.state === state).length);
	const hasWitness = servers.length < members.length;
	const leader = members.find(member => member.role === 'leader');
	return [`${serving + isolated} of ${counted(servers.length, hasWitness ? 'token' : 'member')} serving`, isolated && `${isolated} isolated`,
		unknown && `${unknown} not reporting`, hasWitness && `${voters_working} of ${counted(voters, 'voter')} working`,
		leader ? `leader ${leader.name}` : 'no leader', counted(objects, 'object'), backup_ms && `last backup ${formatSpan((wall_ms - backup_ms) / 1000)} ago`,
		resident_keys && counted(resident_keys, 'resident key'), grace,
	].filter(Boolean).join(' · ');
}

function showStatus(status) {
	const members = [...status.members].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
	const findings = SEVERITIES.flatMap(severity => status.findings.filter(finding => finding.severity === severity));
	const [tone, headline] = { critical: ['critical', 'Applications are affected'], warning: ['warning', 'Serving, but needs attention'] }[findings[0]?.severity] ??
		['ok', 'All is well'];
	showVerdict(tone, headline, summarize(status));
	show('origin', element('span', `cluster ${status.cluster.slice(0, 8) || NONE}, seen from node ${status.node} · ${formatTime(status.wall_ms)}`));
	show('findings', ...findings.map(finding => drawFinding(finding, status.wall_ms)));
	show('members', ...members.map(member => drawMember(member, members)), ...status.invited.map(drawInvited));
	show('tokens', table(['Node', 'Token', 'Protection', 'Busy'], members.filter(member => !isWitness(member)).map(tokenCells)));
	show('spares', drawSpares(status.spares));
	show('certificates', table(['Node', 'Its own', 'Authority'],
		members.map(({ name, vitals }) => [name, expiryCell(vitals?.certificate_s), expiryCell(vitals?.authority_s)])));
	show('slots', drawSlots(status));
	show('events', ...status.events.map(drawEvent).reverse());
}

function showSilence(last, refusal) {
	const advice = last ? `Below is the state of ${formatTime(last.wall_ms)}. Open another node's page, or run \`craton status\`.` : 'Run `craton status`.';
	showVerdict('critical', `${last ? `Node ${last.node}` : 'This node'} does not answer`, refusal ? `${refusal.trim()}. ` : '', ...withCode(advice));
}

async function fetchStatus() {
	try {
		const response = await fetch('status.json', { signal: AbortSignal.timeout(TIMEOUT_MS) });
		return response.ok ? { status: await response.json() } : { refusal: (await response.text()).slice(0, 200) };
	} catch {
		return {};
	}
}

async function refresh(last) {
	const { status, refusal } = await fetchStatus();
	const main = document.querySelector('main');
	setTimeout(refresh, REFRESH_MS, status ?? last);
	main.hidden = !status && !last;
	main.classList.toggle('stale', !status);
	if (status)
		showStatus(status);
	else
		showSilence(last, refusal);
}

refresh();
