version: 1
title:
  en: An update that stopped half-way
  ja: 途中で止まった更新
minutes: 5
brief:
  en: |
    Somebody updated `web` to an image that nobody can pull, and went home. Bring the service back as it was.
  ja: |
    誰かが`web`のイメージを、取得できないものに変更して帰宅しました。サービスを元の状態に戻してください。
break:
  - on: leader
    run: docker service update --detach --no-resolve-image --image nginx:no-such-tag web
not_enough:
  - on: leader
    run: docker service update --detach --force web
hints:
  - en: "`docker service ps web --no-trunc` has the error."
    ja: "`docker service ps web --no-trunc`にエラーが出ています。"
  - en: A service remembers what it was before its last update.
    ja: サービスは直前の設定を覚えています。
  - en: "`docker service update --image nginx web`."
    ja: "`docker service update --image nginx web`を実行します。"
explain:
  en: |
    An update that fails is paused, and the tasks that it has not got to go on running. `docker service rollback` goes back by one update only: after a second attempt it brings the first bad one back. A backup
    that is taken now holds the bad image.
  ja: |
    失敗した更新は一時停止し、まだ更新されていないタスクは動き続けます。`docker service rollback`で戻るのは1回分だけなので、2回更新した後では最初の
    誤った設定に戻ります。この時点で取ったバックアップには、誤ったイメージが入ります。
solve:
  - on: leader
    run: docker service update --detach --no-resolve-image --image nginx web
