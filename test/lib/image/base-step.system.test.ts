/** The first and last step of a bake, run in an empty root against stubs that behave like Ubuntu's programs at first boot. */

import { execFileSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';

const FOLDERS = ['usr', 'dev', 'etc/apt/apt.conf.d', 'etc/sysctl.d', 'var/log'];
const HOTPLUG_RULE = 'etc/udev/rules.d/90-cloud-init-hook-hotplug.rules';
/** The root has a read-only view of this host's /usr, and no network. */
const ENTER = `set -eu
mount --bind -o ro /usr "$0/usr"
mount -t tmpfs tmpfs "$0/usr/sbin"
touch "$0/dev/null" && mount --bind /dev/null "$0/dev/null"
exec chroot "$0" /usr/bin/env PATH=/stubs:/usr/bin /bin/sh /step`;
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can chroot; run this file of tests as root\n');

(isRoot ? describe : describe.skip)('a bake', () => {
  let root = '';
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'picl-idp-step-'));
    for (const folder of FOLDERS) mkdirSync(join(root, folder), { recursive: true });
    for (const folder of ['bin', 'lib', 'lib64']) symlinkSync(`usr/${folder}`, join(root, folder));
    for (const name of ['apt-get', 'cloud-init', 'sleep', 'snap', 'systemctl']) stub(name);
  });
  afterEach(() => rmSync(root, { recursive: true }));

  function write(path: string, text: string): void {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o755 });
  }
  const read = (path: string) => readFileSync(join(root, path), 'utf8');
  const stub = (name: string, body = '') => write(`stubs/${name}`, `#!/bin/sh\necho "${name} $*" >>/calls\n${body}\n`);
  const aptCalls = () => read('calls').match(/(?<=^apt-get )\S+/gm);

  const run = (step: string) => runScript(readFileSync(`lib/image/steps/${step}.sh`, 'utf8'));

  function runScript(script: string) {
    write('step', script);
    const parameters = ['--mount', '--net', '--propagation', 'private', 'sh', '-c', ENTER, root];
    const { status, stderr } = spawnSync('unshare', parameters, { encoding: 'utf8', timeout: 60_000 });
    return { status, stderr };
  }

  test("turns off cloud-init's network hotplug, and removes the udev rule of the bake instance", () => {
    write(HOTPLUG_RULE, '');
    expect(run('base')).toEqual({ status: 0, stderr: '' });
    expect(run('clean-up')).toEqual({ status: 0, stderr: '' });
    expect(read('etc/cloud/cloud.cfg.d/90-picl-idp.cfg')).toContain(
      '\nupdates:\n  network:\n    when: [boot-new-instance]\n',
    );
    expect(existsSync(join(root, HOTPLUG_RULE))).toBe(false);
  });

  /** Builds a package whose configuration file, /etc/NAME, holds its version. @returns its entry for a package list. */
  function buildPackage(name: string, version: number, fields = ''): string {
    const id = `${name}_${version}`;
    const control = `Package: ${name}\nVersion: ${version}\nArchitecture: all\nMaintainer: test\nDescription: test\n${fields}`;
    write(`repo/${id}/DEBIAN/control`, control);
    write(`repo/${id}/DEBIAN/conffiles`, `/etc/${name}\n`);
    write(`repo/${id}/etc/${name}`, String(version));
    execFileSync('dpkg-deb', ['--build', join(root, 'repo', id)]);
    const archive = readFileSync(join(root, `repo/${id}.deb`));
    return `${control}Filename: ${id}.deb\nSize: ${archive.length}\nSHA256: ${hash('sha256', archive)}\n`;
  }

  test('with the real apt, installs a new kernel package, keeps edited configuration files and skips phased updates', () => {
    for (const name of ['kernel', 'edited', 'phased']) buildPackage(name, 1);
    const updates = [
      buildPackage('kernel', 2, 'Depends: kernel-2\n'),
      buildPackage('kernel-2', 2),
      buildPackage('edited', 2),
      buildPackage('phased', 2, 'Phased-Update-Percentage: 99\n'),
    ];
    write('repo/Packages', updates.join('\n'));
    write('etc/apt/sources.list', 'deb [trusted=yes] file:/repo ./\n');
    write('etc/apt/apt.conf.d/stubs', 'DPkg::Path "/stubs:/usr/bin";\n');
    for (const name of ['ldconfig', 'start-stop-daemon']) stub(name);
    stub('apt-get', '[ "$1" = install ] || exec /usr/bin/apt-get "$@"');
    const parentImage =
      'mkdir -p /tmp /var/lib/dpkg /var/lib/apt /var/cache/apt /var/log/apt && dpkg --install /repo/*_1.deb';
    expect(runScript(parentImage)).toEqual({ status: 0, stderr: '' });
    write('etc/edited', 'by the parent image');

    expect(run('base')).toEqual({ status: 0, stderr: expect.any(String) });
    expect(runScript('dpkg-query --show >&2').stderr).toBe('edited\t2\nkernel\t2\nkernel-2\t2\nphased\t1\n');
    expect(read('etc/edited')).toBe('by the parent image');
  });

  test('fails if the upgrade fails', () => {
    stub('apt-get', '[ "$1" != dist-upgrade ] || exit 100');
    expect(run('base').status).toBe(100);
  });

  test('waits while another process holds the lock on the package lists', () => {
    stub('apt-get', '[ "$(grep -c "^apt-get update" /calls)" -ge 3 ] || exit 100');
    expect(run('base').status).toBe(0);
    expect(aptCalls()).toEqual(['update', 'update', 'update', 'dist-upgrade', 'clean', 'install']);
  });

  test('fails if that lock is never released', () => {
    stub('apt-get', 'exit 100');
    expect(run('base')).toEqual({ status: 1, stderr: 'apt-get update failed 30 times; its errors are above\n' });
    expect(aptCalls()).toHaveLength(30);
  });

  test('holds snap refreshes once snapd has finished seeding', () => {
    write('run/snapd.socket', '');
    stub('snap', 'case $1 in wait) touch /seeded ;; *) [ -e /seeded ] ;; esac');
    expect(run('base').status).toBe(0);
    expect(read('calls')).toContain('snap refresh --hold\n');
  });
});
