import { expect, test } from '@jest/globals';
import { apart } from '../../helpers/apart.ts';

test('removing a tree takes nothing from a file system that is mounted in it', async () => {
  const said = await apart(`mkdir -p shm image/dev; mount -t tmpfs tmpfs shm; touch shm/theirs; mount --bind shm image/dev
lab fs 'm.removeTree("image")'; ls shm
umount image/dev; lab fs 'm.removeTree("image")'; lab fs 'm.removeTree("image")'; ls`);
  expect(said).toMatch(/^LAB_COMMAND_FAILED .*\ntheirs\nshm$/);
});

test('what the making of an image mounts is not mounted on this machine', async () => {
  const said = await apart(`mkdir bin mounted
printf '#!/bin/sh\\nmount -t tmpfs tmpfs mounted; touch mounted/file ran; exit 1\\n' >bin/mmdebstrap
printf '#!/bin/sh\\necho "http://mirror.example/debian|bookworm|main|Debian"\\n' >bin/apt-get
chmod +x bin/*; export PATH="$PWD/bin:$PATH" XDG_CACHE_HOME="$PWD"
lab image 'm.image({ release: "bookworm" }, () => {})'; ls ran; ls mounted`);
  expect(said).toMatch(/^LAB_IMAGE_FAILED .*\nran$/);
});
