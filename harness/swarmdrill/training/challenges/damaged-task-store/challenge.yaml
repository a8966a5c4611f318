version: 1
title:
  en: A file that nobody backs up, and that stops the engine
  ja: エンジンを止める、バックアップ対象外のファイル
minutes: 10
brief:
  en: |
    After a hard reset manager2's docker does not start any more. Its log is long. The state of the swarm on it is whole; do not delete it.
  ja: |
    強制リセットの後、manager2のdockerが起動しなくなりました。ログには大量の行があります。Swarmの状態は無事なので、削除しないでください。
break:
  - on: manager2
    run: |
      systemctl stop docker.socket docker
      # All pages after bolt's two meta pages: any single one may be free, and then nothing breaks.
      store=/var/lib/docker/swarm/worker/tasks.db
      dd if=/dev/zero of=$store bs=4096 seek=2 count=$(($(stat --format=%s $store) / 4096 - 2)) conv=notrunc status=none
      systemctl start docker.socket docker || true
not_enough:
  - on: manager2
    run: systemctl restart docker || true
hints:
  - en: "The first lines after the word panic in /var/log/docker.log name what it was reading."
    ja: /var/log/docker.logのpanicの直後の行に、何を読んでいたかが出ています。
  - en: It is a database of the tasks that this machine runs, below /var/lib/docker/swarm/worker.
    ja: このマシンが動かすタスクのデータベースで、/var/lib/docker/swarm/workerの下にあります。
  - en: The leader knows the tasks, and tells them again. Delete tasks.db alone, and start docker.
    ja: タスクはリーダーが知っていて、もう一度教えてくれます。tasks.dbだけを削除してdockerを開始します。
explain:
  en: |
    A page of zeroes in a bolt database makes the engine panic at each start (for-linux#984). It only remembers what the machine was told to run, so it can go. Deleting the whole directory
    would have made the machine leave the swarm.
  ja: |
    boltデータベースに全てゼロのページがあると、エンジンは起動のたびにpanicします(for-linux#984)。中身は「何を動かすか」の控えだけなので、削除できます。
    ディレクトリごと削除すると、マシンはSwarmから外れてしまいます。
solve:
  - on: manager2
    run: |
      systemctl stop docker.socket docker
      rm /var/lib/docker/swarm/worker/tasks.db
      systemctl reset-failed docker || true
      systemctl start docker.socket docker
