#!/usr/bin/env node
// Plain JavaScript on purpose: an old Node must be told which version it needs, not shown a syntax error.
const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  console.error(`slipway needs Node.js 20.19 or newer, this is ${process.versions.node}. Install a supported release and run it again.`);
  process.exit(3);
}
if (process.platform === 'win32') {
  console.error('slipway does not run on native Windows. Install and run it in WSL: https://learn.microsoft.com/windows/wsl/install');
  process.exit(3);
}
const { chunks, load } = require('./load.js');
if (!require('node:fs').existsSync(chunks)) {
  console.error('slipway is not built yet. Run npm install in its checkout.');
  process.exit(3);
}
load('./main.js').start();
